/** What status tells of failures that leave both hosts up. */
import { failuresWithBothUp } from './night-both-up.ts';

failuresWithBothUp();
