/*
 * Libraries that are loaded at their first use, so that a program that only appends needs neither.
 * A table is valid once its function has returned true. Any thread. Not for users.
 */
#ifndef DP_HOST_LOADED_H
#define DP_HOST_LOADED_H

#include <curl/curl.h>
#include <jansson.h>
#include <stdbool.h>

/* The libcurl that is loaded may be newer than its headers were. These numbers are its ABI. */
#if LIBCURL_VERSION_NUM < 0x074d00 /* 7.77 */
#define CURLOPT_CAINFO_BLOB ((CURLoption)(CURLOPTTYPE_BLOB + 309))
#endif
#if LIBCURL_VERSION_NUM < 0x075000 /* 7.80 */
#define CURLOPT_PREREQFUNCTION ((CURLoption)(CURLOPTTYPE_FUNCTIONPOINT + 312))
#define CURLOPT_PREREQDATA ((CURLoption)(CURLOPTTYPE_OBJECTPOINT + 313))
#define CURL_PREREQFUNC_OK 0
#define CURL_PREREQFUNC_ABORT 1
#endif
#if LIBCURL_VERSION_NUM < 0x075500 /* 7.85 */
#define CURLOPT_PROTOCOLS_STR ((CURLoption)(CURLOPTTYPE_STRINGPOINT + 318))
#endif
#if LIBCURL_VERSION_NUM < 0x075700 /* 7.87 */
#define CURLOPT_CA_CACHE_TIMEOUT ((CURLoption)(CURLOPTTYPE_LONG + 321))
#endif

#define DP_CURL_FUNCTIONS(X)                                                                       \
	X(global_init)                                                                             \
	X(easy_init)                                                                               \
	X(easy_reset)                                                                              \
	X(easy_setopt)                                                                             \
	X(easy_perform)                                                                            \
	X(easy_getinfo)                                                                            \
	X(easy_strerror)                                                                           \
	X(easy_cleanup)                                                                            \
	X(multi_init)                                                                              \
	X(multi_setopt)                                                                            \
	X(multi_socket_action)                                                                     \
	X(multi_add_handle)                                                                        \
	X(multi_perform)                                                                           \
	X(easy_pause)                                                                              \
	X(multi_wait)                                                                              \
	X(multi_info_read)                                                                         \
	X(multi_remove_handle)                                                                     \
	X(multi_cleanup)                                                                           \
	X(slist_append)                                                                            \
	X(slist_free_all)

#define DP_JSON_FUNCTIONS(X)                                                                       \
	X(array)                                                                                   \
	X(array_append_new)                                                                        \
	X(array_get)                                                                               \
	X(array_size)                                                                              \
	X(delete)                                                                                  \
	X(dump_callback)                                                                           \
	X(integer)                                                                                 \
	X(integer_value)                                                                           \
	X(loadb)                                                                                   \
	X(object)                                                                                  \
	X(object_get)                                                                              \
	X(object_iter)                                                                             \
	X(object_iter_key)                                                                         \
	X(object_iter_next)                                                                        \
	X(object_iter_value)                                                                       \
	X(object_set_new)                                                                          \
	X(object_size)                                                                             \
	X(string)                                                                                  \
	X(string_value)

/* NOLINTBEGIN(bugprone-macro-parentheses): these are the names of members */
extern struct dp_curl {
#define DP_MEMBER(name) __typeof__(curl_##name) *name;
	DP_CURL_FUNCTIONS(DP_MEMBER)
#undef DP_MEMBER
} dp_curl;

extern struct dp_json {
#define DP_MEMBER(name) __typeof__(json_##name) *name;
	DP_JSON_FUNCTIONS(DP_MEMBER)
#undef DP_MEMBER
} dp_json;
/* NOLINTEND(bugprone-macro-parentheses) */

#define DP_CURL_SET(handle, option, value)                                                         \
	(dp_curl.easy_setopt(handle, CURLOPT_##option, value) == CURLE_OK)

/** Look a function up in a library that dlopen has returned. */
bool dp_loaded_find(void *library, void *ret_function, const char *name);
bool dp_loaded_curl(void);
bool dp_loaded_json(void);

#endif
