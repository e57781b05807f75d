/** What status reports for failures that take a node down. */
import { failuresThatCostANode } from './node-down.ts';

failuresThatCostANode();
