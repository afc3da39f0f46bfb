/* Elections and state machines, in one list. */
