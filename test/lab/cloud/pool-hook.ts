/** For `node --import`. Replaces the GFS2 design of the storage commands with pool.ts. */
import { registerHooks } from 'node:module';

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier.endsWith('/designs/gfs2.ts') ? `${import.meta.dirname}/pool.ts` : specifier, context),
});
