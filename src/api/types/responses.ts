/**
 * The schemas of the API's responses, which operations.ts refers to by name. They serve the compiler, the tests and
 * docs/openapi.json. The server validates only requests, so picketd must import only the types of this file.
 */
import * as v from 'valibot';
import * as commands from './commands.ts';
import * as config from './config-results.ts';
import * as doctor from './doctor.ts';
import * as guests from './guest-results.ts';
import { MovePlan } from './move-plans.ts';
import { PlanResult } from './reboots.ts';
import { ReportAnswer } from './report.ts';
import { stepResult } from './rolling.ts';
import { type Infer, list, object, type Schema, text } from './schema.ts';
import { Explanation } from './shared-status.ts';
import { ShutdownPlan } from './shutdown-plan.ts';
import * as status from './status.ts';
import { ClusterLinks, RevokeResult } from './web-links.ts';

const RESPONSES = {
  ...commands,
  ...config,
  ...doctor,
  ...guests,
  ...status,
  ClusterLinks,
  Explanation,
  MovePlan,
  PlanResult,
  ReportAnswer,
  RevokeResult,
  ShutdownPlan,
  stepResult,
  anyObject: v.looseObject({}),
  empty: object({}),
  text: text(),
};

type All = typeof RESPONSES;
export type ResponseName = { [Name in keyof All]: All[Name] extends Schema ? Name : never }[keyof All];
export type ResponseOf<Name extends ResponseName> = Infer<All[Name]>;

export interface ResponseShape {
  readonly schema: ResponseName;
  /** The response has only this field, which is a list of `schema`. */
  readonly field?: string;
}

export function responseSchema({ schema, field }: ResponseShape): Schema {
  const named: Schema = RESPONSES[schema];
  return field === undefined ? named : object({ [field]: list(named) });
}
