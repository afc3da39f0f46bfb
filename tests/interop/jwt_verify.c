/*
 * jwt-verify: reads lines of {"key": JWK, "token": "..."} and prints `valid` or `invalid` for each.
 * It judges form, key, algorithm and signature as the daemon does, and not the claims. The key may
 * be a set, {"keys": [...]}. With --why, the reason follows `invalid`.
 */
#include "control/shared/token/token.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const names[] = {
#define NAME(name, text) #name,
	CTL_TOKEN_VERDICTS(NAME)
#undef NAME
};

static enum ctl_token_verdict judge(const char *line, size_t size_bytes)
{
	json_t *vector = json_loadb(line, size_bytes, JSON_REJECT_DUPLICATES, NULL);
	const char *text = json_string_value(json_object_get(vector, "token"));
	json_t *key = json_object_get(vector, "key");
	json_t *set = json_object_get(key, "keys");
	json_t *keys = set != NULL ? json_incref(set) : json_pack("[O*]", key);
	struct ctl_token token;
	enum ctl_token_verdict verdict = ctl_token_read(text != NULL ? text : "", &token);

	if (verdict == CTL_TOKEN_GOOD)
		verdict = ctl_token_verify(&token, keys);
	ctl_token_fini(&token);
	json_decref(keys);
	json_decref(vector);
	return verdict;
}

int main(int argc, char **argv)
{
	bool why = argc == 2 && strcmp(argv[1], "--why") == 0;
	char *line = NULL;
	size_t room = 0;
	ssize_t size_bytes;

	if (argc > 1 && !why) {
		fputs("usage: jwt-verify [--why] < lines of {\"key\": JWK, \"token\": \"...\"}\n",
		      stderr);
		return 2;
	}
	while ((size_bytes = getline(&line, &room, stdin)) >= 0) {
		enum ctl_token_verdict verdict = judge(line, (size_t)size_bytes);

		if (verdict != CTL_TOKEN_GOOD && why) {
			printf("invalid %s\n", names[verdict]);
		} else {
			puts(verdict == CTL_TOKEN_GOOD ? "valid" : "invalid");
		}
		if (fflush(stdout) != 0)
			break;
	}
	free(line);
	return ferror(stdin) || ferror(stdout);
}
