/** What status tells of failures that cost a node. */
import { failuresThatCostANode } from './night-one-lost.ts';

failuresThatCostANode();
