/** The test projects. test/run.ts assigns them to `npm test` and `npm run test:integration`. */
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { LAB_ONLY_TESTS } from './test/thorough.ts';

/** Tests of single modules that need root or a Debian package. */
const PROGRAMS = [
  'test/backup/idle-copy.test.ts',
  'test/agents/{ocf,systemd}.test.ts',
  'test/agents/mapped/{address,filesystem,metadata,servers}.test.ts',
  'test/backup/directory-*.test.ts',
  'test/backup/{restic-store,schedule}.test.ts',
  'test/cli/{check-and-keygen,command-names,init-devices,man-and-completion,report,test-command,unprivileged}.test.ts',
  'test/config/{key-file,schema}.test.ts',
  'test/config/import/{fencing,haresources}.test.ts',
  'test/config/import/pacemaker/comparison/*.test.ts',
  'test/fencing/**/{access,all-agents,check-agents,existing-files,fence-ipmi,ipmi,ipmi-login}.test.ts',
  'test/fencing/**/{management,metadata,own-client,pdu,ping,small-bmc,virsh}.test.ts',
  'test/fencing/agents/redfish/*.test.ts',
  'test/host/{files,hung-storage,kernel,lost-routes,notify,webhooks}.test.ts',
  'test/monitoring/*.test.ts',
  'test/{packages,run}.test.ts',
  'test/preflight/guests/newer-images.test.ts',
  'test/report/summary.test.ts',
  'test/resources/node/{local-services,local-strays}.test.ts',
  'test/storage/{images,import-disks,sector-sizes}.test.ts',
  'test/storage/udev-rules.test.ts',
  'test/web/program.test.ts',
];
/** The basic tests of real daemons. They need neither root nor a Debian package. */
const LOOPBACK = [
  'test/daemon/{api,config-source,metrics-address,pair,small-heap,start,status-thread,write-times}.test.ts',
  'test/demo/{power,printer}.test.ts',
];
/** All other tests of real daemons. */
const CLUSTERS = ['test/{daemon,demo,integration}/**/*.test.ts'];
/** Tests that take minutes of CPU time. They get only idle time (test/run.ts), so they must not depend on real time. */
const SIMULATION = [
  // The two exceptions use real sockets and processes.
  'test/{cluster,whatif}/**/!(notifier|states).test.ts',
  'test/sim/{blackout,determinism,one-fault,sabotage-runs,scenarios,seeds,sequences,self-fencing,witness-speed}.test.ts',
  'test/resources/rules/service-machine-walk.test.ts',
  'test/storage/crashes.test.ts',
];

/** vitest starts the largest files first. These are small but take minutes, so they would run alone at the end. */
const LONG =
  /(fencing-(duel|methods)|guest-guard|guests-(migration|drbd-migration|drbd-cut)|backup\/restore|sim\/scenarios|sabotage-runs)\.test/;

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification): number => Number(LONG.test(moduleId));
    const groupOf = ({ project }: TestSpecification): number => project.config.sequence.groupOrder;
    return (await super.sort(files)).toSorted((a, b) => groupOf(a) - groupOf(b) || isLong(b) - isLong(a));
  }
}

/** The modules in src hold no state that could leak between tests, so the test files share them. */
const COMPUTING = { maxWorkers: '100%', isolate: false, sequence: { groupOrder: 0 } };

/** Three files at a time saturate two CPUs, so that healthy nodes appear late or dead. These tests run after the others. */
const REAL_TIME = {
  globalSetup: 'test/lab/install.ts',
  maxWorkers: 2,
  sequence: { groupOrder: 1 },
};

export default defineConfig({
  test: {
    reporters: ['default', './test/reporter.ts'],
    setupFiles: ['./test/each-file.ts'],
    // Node.js runs the sources natively, as it does on a host. Vite's module runner costs a third more CPU time.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: 180_000,
    hookTimeout: 180_000,
    // The default of one second is too short for a busy machine.
    expect: { poll: { timeout: 30_000 } },
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        name: 'unit',
        include: ['test/**/*.test.ts'],
        exclude: [...PROGRAMS, ...CLUSTERS, ...SIMULATION, 'test/{lab,vm}/**'],
        ...COMPUTING,
      },
      { name: 'loopback', include: LOOPBACK, ...REAL_TIME },
      { name: 'programs', include: PROGRAMS, ...REAL_TIME },
      {
        name: 'clusters',
        include: CLUSTERS,
        exclude: [...LOOPBACK, ...LAB_ONLY_TESTS.map((name) => `test/integration/${name}.test.ts`)],
        ...REAL_TIME,
      },
      {
        name: 'simulation',
        include: SIMULATION,
        ...COMPUTING,
        testTimeout: 1_800_000,
        hookTimeout: 1_800_000,
      },
    ].map((test) => ({ extends: true, test })),
    coverage: { provider: 'v8', include: ['src/**/*.ts'], reporter: ['text-summary', 'html'] },
  },
});
