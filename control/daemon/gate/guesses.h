/*
 * The daemon's one count of guesses at passwords, with the limits of throttle.h. Any thread.
 */
#ifndef CTL_GATE_GUESSES_H
#define CTL_GATE_GUESSES_H

/** Count a guess, before it is judged. @return 0, or the seconds to wait: it was not counted. */
unsigned ctl_guesses_take(const char *name, const char *from);
/** A guess that was counted was right, or was not judged. */
void ctl_guesses_return(const char *name, const char *from);

#endif
