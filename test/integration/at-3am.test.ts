/** What status reports for failures that leave both hosts up. */
import { failuresWithBothUp } from './night-both-up.ts';

failuresWithBothUp();
