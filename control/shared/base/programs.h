/* Finds Quorate's other programs. */
#ifndef CTL_BASE_PROGRAMS_H
#define CTL_BASE_PROGRAMS_H

/** The folder of this binary, to free(). */
char *ctl_programs_own_folder(void);
/** Look beside this binary, in the build tree, and where it is installed. To free(), or NULL. */
char *ctl_programs_find(const char *program, const char *build_folder);

#endif
