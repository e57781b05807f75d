/** The client's side of `picket report`; see client.ts for how it is sent. */
import type { ReportAnswer, ReportSpan } from '#src/api/types/report.ts';
import type { Millis } from '#src/host/ports.ts';

export interface ReportClient {
  /**
   * The part of that node as its picketd has gathered it, in gzip; or why there is none. Rejects with ControlError when
   * the daemon of this host does not answer, or knows nothing of reports.
   */
  reportPart(node: string, span: ReportSpan): Promise<Uint8Array | { readonly problem: string }>;
}

/** A little longer than the daemon waits for another one. */
const GATHER_WITHIN: Millis = 160_000;
const PIECE_WITHIN: Millis = 60_000;

/** `post` rejects with ControlError, also after `timeout`. */
export function createReportClient(
  post: (path: string, body: object, timeout: Millis) => Promise<unknown>,
): ReportClient {
  return {
    async reportPart(node, span) {
      const path = `/v1/nodes/${encodeURIComponent(node)}/report`;
      const begun = (await post(path, span, GATHER_WITHIN)) as ReportAnswer;
      if (!('pieces' in begun))
        return { problem: 'problem' in begun ? begun.problem : 'it answered something else' };
      const { part, pieces } = begun;
      const data: Buffer[] = [];
      while (data.length < pieces) {
        const answer = (await post(path, { part, piece: data.length }, PIECE_WITHIN)) as ReportAnswer;
        if (!('data' in answer))
          return { problem: 'problem' in answer ? answer.problem : 'a piece is missing' };
        data.push(Buffer.from(answer.data, 'base64'));
      }
      return Buffer.concat(data);
    },
  };
}
