/* What the files of the administration socket share. Nobody outside includes this. */
#ifndef DP_QUORATED_INTERNAL_H
#define DP_QUORATED_INTERNAL_H

#include "dataplane/config/keys.h"
#include "dataplane/quorated/commands.h"

/** Append to the answer, as far as there is room. */
void dp_say(char *answer, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** Append "ok", or the problem if there was an error. */
void dp_say_outcome(char *answer, enum qr_error error, const struct dp_problem *problem);

/** `log ...` and `node ...`. @param rest  behind that word; is taken apart. */
void dp_command_log(const struct dp_command_server *server, char *rest, char *answer);
void dp_command_node(const struct dp_command_server *server, char *rest, char *answer);
/** `layout ...` and `policy ...`, likewise, and `denials`. */
void dp_command_layout(const struct dp_command_server *server, char *rest, char *answer);
void dp_command_policy(const struct dp_command_server *server, char *rest, char *answer);
void dp_command_denials(struct dp_process *process, char *answer);

#endif
