/*
 * [security] and [tls]: where the key file is, and whether the settings fit. Owns no state.
 */
#include "dataplane/config/config.h"

#include "dataplane/config/keys.h"

#include <stdio.h>
#include <string.h>

static enum qr_error place_key(struct dp_config *config, struct dp_config_problem *problem)
{
	const char *named = config->security_key_named;
	const char *slash = strrchr(config->source, '/');
	int beside = named[0] != '/' && slash != NULL ? (int)(slash - config->source) + 1 : 0;
	int length = snprintf(config->security_key, sizeof(config->security_key), "%.*s%s", beside,
			      config->source, named);
	bool is_whole = length < (int)sizeof(config->security_key);

	if (is_whole && (named[0] == '/' || config->source_is_file))
		return QR_OK;
	config->security_key[0] = '\0';
	if (is_whole || !config->has_security)
		return QR_OK;
	return dp_config_complain(problem,
				  "[security] key = %s, beside this file, has a path of more than "
				  "%zu bytes: use a shorter absolute path",
				  named, sizeof(config->security_key) - 1);
}

/** RFC 8414 §2: an issuer has no query and no fragment. Tokens name it, so it has one spelling. */
static enum qr_error check_url(char *url, struct dp_config_problem *problem)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789-._:/[]";
	const char *host = strncmp(url, "https://", 8) == 0  ? url + 8
			   : strncmp(url, "http://", 7) == 0 ? url + 7
							     : "";
	const char *path = host + strcspn(host, "/");
	size_t length = strlen(url);

	if (length == 0)
		return QR_OK;
	if (host[0] == '\0' || host[0] == '/' || host[0] == ':' || strspn(url, allowed) != length ||
	    path[strspn(path, "/")] != '\0') {
		return dp_config_complain(problem,
					  "[security] url is not an address such as "
					  "https://quorate.example.org:7180, without a user, "
					  "a path or '?'");
	}
	while (url[length - 1] == '/')
		url[--length] = '\0';
	return QR_OK;
}

enum qr_error dp_config_security_finish(struct dp_config *config,
					struct dp_config_problem *ret_problem)
{
	enum qr_error error = place_key(config, ret_problem);

	if (error == QR_OK && (config->tls_certificate[0] == '\0') != (config->tls_key[0] == '\0'))
		return dp_config_complain(ret_problem,
					  "[tls] needs both certificate and key, or neither");
	return error != QR_OK ? error : check_url(config->security_url, ret_problem);
}
