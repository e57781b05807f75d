/** What status reports for failures that leave both hosts up. */
import { failuresWithBothUp } from './both-hosts-up.ts';

failuresWithBothUp();
