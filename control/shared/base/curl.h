/* Forms for HTTP requests, and the causes of failed transfers in the words of a command. */
#ifndef CTL_BASE_CURL_H
#define CTL_BASE_CURL_H

#include "dataplane/client/internal/http.h"

/** Why a transfer has failed, with the next step where that is known. */
const char *ctl_curl_problem(const struct dp_daemons_result *result);

/** Put `name=value`, escaped, behind a form or a query of the heap; NULL is an empty one. */
void ctl_curl_form_add(char **form, const char *name, const char *value);

#endif
