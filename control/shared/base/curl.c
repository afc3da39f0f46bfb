/* Owns nothing. */
#include "control/shared/base/curl.h"
#include "control/shared/base/heap.h"

#include "consensus/base/verify_result.h"
#include "control/shared/base/percent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *ctl_curl_problem(const struct dp_daemons_result *result)
{
	const char *date_problem = qr_verify_result_date_problem(result->verify_result);
	CURLcode code = result->code;

	if (result->error == QR_TOO_LARGE)
		return "its answer is too long";
	if (code == CURLE_PEER_FAILED_VERIFICATION && date_problem != NULL)
		return date_problem;
	if (code == CURLE_PEER_FAILED_VERIFICATION)
		return "its certificate is not trusted: name its authority with --ca FILE";
	if (code == CURLE_SSL_CACERT_BADFILE)
		return "the file of --ca cannot be read, or holds no certificate in PEM";
	if (code == CURLE_GOT_NOTHING)
		return "it hung up: does it speak HTTPS?";
	return dp_loaded_curl() ? dp_curl.easy_strerror(code)
				: "libcurl cannot be loaded: install it (Debian: libcurl4)";
}

void ctl_curl_form_add(char **form, const char *name, const char *value)
{
	ctl_heap_add(form, "%s%s", *form != NULL ? "&" : "", name);
	ctl_percent_add(form, "=", value, DP_PERCENT_UNRESERVED);
}
