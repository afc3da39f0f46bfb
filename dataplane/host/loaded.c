/*
 * Owns the tables of libcurl's and Jansson's functions, once and for all.
 */
#include "dataplane/host/loaded.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

struct dp_curl dp_curl;
struct dp_json dp_json;

static bool has_curl;
static bool has_json;

bool dp_loaded_find(void *library, void *ret_function, const char *name)
{
	void *symbol = dlsym(library, name);

	/* a pointer to a function has no other way out of dlsym: POSIX says that they are alike */
	memcpy(ret_function, &symbol, sizeof(symbol));
	return symbol != NULL;
}

static void load_curl(void)
{
	void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);

	if (library == NULL)
		library = dlopen("libcurl-gnutls.so.4", RTLD_NOW | RTLD_LOCAL);
#define FIND(name) dp_loaded_find(library, &dp_curl.name, "curl_" #name) &&
	has_curl = library != NULL &&
		   DP_CURL_FUNCTIONS(FIND) dp_curl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
#undef FIND
}

static void load_json(void)
{
	void *library = dlopen("libjansson.so.4", RTLD_NOW | RTLD_LOCAL);

#define FIND(name) &&dp_loaded_find(library, &dp_json.name, "json_" #name)
	has_json = library != NULL DP_JSON_FUNCTIONS(FIND);
#undef FIND
}

bool dp_loaded_curl(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, load_curl);
	return has_curl;
}

bool dp_loaded_json(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, load_json);
	return has_json;
}
