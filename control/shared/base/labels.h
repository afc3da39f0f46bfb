/*
 * Labels in texts that one program writes and another reads. Control records and released programs
 * have them, so they are codes: they never change, and the words around them decide nothing.
 */
#ifndef CTL_BASE_LABELS_H
#define CTL_BASE_LABELS_H

/* In the lines of a restore, after the subject. Log names have no colon or space. */
#define CTL_LABEL_INCOMPLETE ": INCOMPLETE"
#define CTL_LABEL_ENDS_LATER ": ENDS LATER"
#define CTL_LABEL_MAY_END_LATER ": may end later"

/* The last one in a refusal precedes the next step. The control state stores both as one text. */
#define CTL_LABEL_NEXT ": "

#define CTL_LABEL_IDLE "nothing to do" /* begins the autopilot's text while all members serve */
#define CTL_LABEL_DONE "done: "	       /* in the last text of a partition's change of members */
#define CTL_LABEL_FILLING "bytes; "    /* begins the text of an operation that fills nodes */

#endif
