/** What status reports for failures that take a node down. */
import { failuresThatCostANode } from './night-one-lost.ts';

failuresThatCostANode();
