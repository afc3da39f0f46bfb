/*
 * jwt-sign: reads lines of claims, signs each with a new key as the daemon does, and prints
 * {"key": public JWK, "token": "..."}, for other implementations to verify.
 */
#include "control/shared/base/json.h"
#include "control/shared/token/key.h"
#include "control/shared/token/token.h"

#include <stdio.h>
#include <stdlib.h>

int main(void)
{
	json_t *claims;

	while ((claims = json_loadf(stdin, JSON_DISABLE_EOF_CHECK, NULL)) != NULL) {
		json_t *key = ctl_jwk_generate();
		char *token = ctl_token_sign(key, claims);
		json_t *vector = json_pack("{so ss?}", "key", ctl_jwk_public(key), "token", token);

		(void)ctl_json_print(vector, stdout, JSON_COMPACT);
		putchar('\n');
		json_decref(vector);
		free(token);
		json_decref(key);
		json_decref(claims);
	}
	return fflush(stdout) != 0;
}
