/*
 * A bucket on an S3 server. Every request is idempotent, so any may be repeated.
 *
 * This file signs requests itself, because libcurl 8.14 miscalculates the signature of a query with
 * an escaped '+', which Amazon's continuation tokens contain.
 */
#include "control/recovery/bucket/s3.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <nettle/base16.h>
#include <nettle/base64.h>
#include <nettle/hmac.h>
#include <nettle/md5.h>
#include <nettle/sha2.h>

#include "control/recovery/bucket/credentials.h"
#include "dataplane/host/clock.h"
#include "dataplane/host/loaded.h"
#include "dataplane/host/percent.h"

#define XML_MAX_BYTES ((size_t)16 << 20)
#define FIRST_TRIES 4 /* until a request has succeeded, so that a wrong URL fails quickly */
#define PAUSE_FIRST_NS (50 * QR_MS)
#define PAUSE_DOUBLINGS 5U
#define STALL_BYTES_PER_S 1024L
#define REQUEST_MAX_S 3600L
#define HEX_BYTES (2 * SHA256_DIGEST_SIZE + 1)
#define REGION_HEADER "x-amz-bucket-region:"

struct s3 {
	struct archive_bucket bucket;
	struct archive_s3_place place;
	_Atomic bool has_worked;
	pthread_mutex_t lock;	    /* of `idle` */
	struct archive_buffer idle; /* libcurl's handles, each with its connection */
	struct archive_credential_source source;
	char credentials_path[];
};

struct request {
	const char *method;
	const char *name;
	struct qr_span body;
	struct archive_buffer *object; /* only of a get */
	struct archive_range range;    /* likewise */
	struct archive_page *page;     /* only of a listing */
	char key[2 * ARCHIVE_NAME_BYTES];
	struct archive_buffer url;
	struct archive_buffer answer;
	struct archive_s3_refusal refusal;
	long status;
};

/* The first row that has the answer's code, status or class counts. Only QR_IO is repeated. */
static const struct cause {
	const char *words;
	enum qr_error error;
	const char *advice;
} causes[] = {
	{" ExpiredToken TokenRefreshRequired ", QR_DENIED,
	 "the credentials have expired; renew them"},
	{" InvalidAccessKeyId SignatureDoesNotMatch InvalidToken ", QR_DENIED,
	 "the credentials are wrong; check the key, its secret and the session token"},
	{" RequestTimeTooSkewed ", QR_DENIED,
	 "this machine's clock differs from the server's; set it"},
	{" NoSuchBucket ", QR_CONFIG, "the bucket does not exist; create it, or correct the URL"},
	{" AuthorizationHeaderMalformed PermanentRedirect IllegalLocationConstraintException ",
	 QR_CONFIG, "the region is wrong; set the URL's option region"},
	{" QuotaExceeded XMinioAdminBucketQuotaExceeded 507 ", QR_NO_SPACE,
	 "the bucket is full; raise its quota, or free some space"},
	{" InvalidObjectState ", QR_DENIED, "the object is in cold storage; restore it there"},
	{" SlowDown Throttling ThrottlingException ThrottledException KMS.ThrottlingException "
	 "RequestThrottled RequestThrottledException RequestLimitExceeded BandwidthLimitExceeded "
	 "TooManyRequestsException 429 ",
	 QR_IO, "the server is throttling requests; try again later"},
	{" RequestTimeout RequestTimeoutException BadDigest XAmzContentSHA256Mismatch "
	 "IncompleteBody 408 ",
	 QR_IO, "the upload was damaged or too slow; check the network"},
	{" EntityTooLarge 413 ", QR_CONFIG,
	 "the server or a proxy refuses large objects; let it accept 64 MiB"},
	{" 501 505 ", QR_CONFIG, "the server lacks a part of S3's protocol; use another server"},
	{" InternalError OperationAborted ConditionalRequestConflict PriorRequestNotComplete 5xx ",
	 QR_IO, "the server has failed; try again later"},
	{" KMS.AccessDeniedException ", QR_DENIED,
	 "the key of server_side_encryption is refused; grant kms:GenerateDataKey and kms:Decrypt"},
	{" KMS.* InvalidEncryptionAlgorithmError ", QR_DENIED,
	 "the encryption is refused; server_side_encryption needs an enabled, symmetric key in the "
	 "bucket's region"},
	{" 200 204 206 ", QR_IO, "the answer is damaged or unsorted; check the server"},
	{" 416 ", QR_CHECKSUM, "the object is truncated; put an intact copy back"},
	{" 401 403 ", QR_DENIED,
	 "access is denied; check the credentials, the policy, and any server_side_encryption that "
	 "it demands"},
	{" 301 302 303 307 308 ", QR_CONFIG, "redirects are not followed; correct the URL"},
	{NULL, QR_CONFIG, "check that the URL names a bucket on an S3 server"},
};

/** HTTP lets a server ignore a range, and send the whole object. */
static bool is_whole_object(struct qr_span answer)
{
	return answer.size_bytes >= strlen(ARCHIVE_RANGED_PREFIX) &&
	       memcmp(answer.data, ARCHIVE_RANGED_PREFIX, strlen(ARCHIVE_RANGED_PREFIX)) == 0;
}

static enum qr_error judge(const struct s3 *s3, struct request *request,
			   struct store_problem *problem)
{
	struct archive_s3_refusal *refusal = &request->refusal;
	struct qr_span answer = archive_buffer_span(&request->answer);
	bool is_delete = strcmp(request->method, "DELETE") == 0;
	bool is_ok = (request->status == 200 &&
		      (request->range.size_bytes == 0 || is_whole_object(answer))) ||
		     (request->range.size_bytes != 0 && request->status == 206) ||
		     (is_delete && request->status == 204);
	const struct cause *cause = causes;
	char code[ARCHIVE_WORD_BYTES + 2];
	char status[ARCHIVE_WORD_BYTES];

	/* S3 may report a late failure with the status 200. No object begins like such a report. */
	if (!is_ok || (request->page == NULL && answer.size_bytes != 0 && answer.data[0] == '<'))
		archive_s3_parse_refusal(answer, refusal);
	if (is_ok && refusal->code[0] == '\0' &&
	    (request->page != NULL ? archive_s3_parse_page(answer, request->key, request->page)
				   : request->object != NULL || answer.size_bytes == 0))
		return QR_OK;
	if (request->status == 404 && strcmp(refusal->code, "NoSuchKey") == 0 &&
	    (is_delete || request->object != NULL))
		return QR_NOT_FOUND;
	(void)snprintf(code, sizeof(code), " %s ", refusal->code);
	(void)snprintf(status, sizeof(status), " %ld ", request->status);
	while (cause->words != NULL && !strstr(cause->words, code) &&
	       !strstr(cause->words, status) &&
	       !(request->status / 100 == 5 && strstr(cause->words, " 5xx ")) &&
	       !(strncmp(code, " KMS.", 5) == 0 && strstr(cause->words, " KMS.* ")))
		cause++;
	if ((request->status == 301 || request->status == 400) && cause->error == QR_CONFIG &&
	    refusal->region[0] != '\0' && strcmp(refusal->region, s3->place.region) != 0) {
		return store_problem_set(
			problem, QR_CONFIG,
			"the bucket is in another region; use ?region=%s in the URL",
			refusal->region);
	}
	return store_problem_set(problem, cause->error, "%s (HTTP %ld%sfor %s /%s)", cause->advice,
				 request->status, refusal->code[0] != '\0' ? code : " ",
				 request->page != NULL ? "listing" : request->method, request->key);
}

static enum qr_error explain(const struct s3 *s3, CURLcode result, struct store_problem *problem)
{
	bool is_trust =
		result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE;

	return store_problem_set(
		problem, is_trust || result == CURLE_URL_MALFORMAT ? QR_CONFIG : QR_IO,
		"%.100s: %s; check %s", s3->place.base,
		result == CURLE_WRITE_ERROR ? "the answer is too large"
					    : dp_curl.easy_strerror(result),
		is_trust ? "the server's certificate, and the URL's option ca=/FILE"
			 : "the URL, the server and the network");
}

static size_t take_body(const char *data, size_t size, size_t count, void *context)
{
	struct request *request = context;

	if (request->answer.size_bytes + size * count >
	    (request->object != NULL ? ARCHIVE_OBJECT_MAX_BYTES : XML_MAX_BYTES))
		return 0;
	archive_buffer_add(&request->answer, data, size * count);
	return size * count;
}

static size_t take_header(const char *data, size_t size, size_t count, void *region)
{
	char line[ARCHIVE_WORD_BYTES] = "";

	memcpy(line, data, size * count < sizeof(line) ? size * count : 0);
	if (strncasecmp(line, REGION_HEADER, strlen(REGION_HEADER)) == 0)
		(void)sscanf(line + strlen(REGION_HEADER), " %63[a-z0-9-]", (char *)region);
	return size * count;
}

/** Append to a string, whose final NUL does not count in `size_bytes`. Returns the whole string. */
__attribute__((format(printf, 2, 3))) static char *print(struct archive_buffer *text,
							 const char *format, ...)
{
	va_list arguments;
	size_t length;

	va_start(arguments, format);
	length = (size_t)vsnprintf(NULL, 0, format, arguments);
	va_end(arguments);
	va_start(arguments, format);
	(void)vsnprintf((char *)archive_buffer_reserve(text, length + 1), length + 1, format,
			arguments);
	va_end(arguments);
	text->size_bytes += length;
	return (char *)text->data;
}

static const char *hash(struct qr_span bytes, char hex[HEX_BYTES])
{
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct sha256_ctx sha256;

	sha256_init(&sha256);
	sha256_update(&sha256, bytes.size_bytes, bytes.data);
	sha256_digest(&sha256, sizeof(digest), digest);
	base16_encode_update(hex, sizeof(digest), digest);
	return hex;
}

/** Chain HMACs over `parts`, which spaces separate. */
static void sign(const char *secret, char *parts, char hex[HEX_BYTES])
{
	struct archive_buffer key = {0};
	struct hmac_sha256_ctx hmac;
	uint8_t digest[SHA256_DIGEST_SIZE];

	print(&key, "AWS4%s", secret);
	hmac_sha256_set_key(&hmac, key.size_bytes, key.data);
	for (const char *part; (part = strsep(&parts, " ")) != NULL;) {
		hmac_sha256_update(&hmac, strlen(part), (const uint8_t *)part);
		hmac_sha256_digest(&hmac, sizeof(digest), digest);
		hmac_sha256_set_key(&hmac, sizeof(digest), digest);
	}
	base16_encode_update(hex, sizeof(digest), digest);
	explicit_bzero(key.data, key.size_bytes);
	archive_buffer_fini(&key);
}

/** The headers of AWS Signature Version 4, one on each line. The caller frees them. */
static char *print_headers(const struct request *request, const char *region,
			   const char **credentials)
{
	const char *host = strchr((const char *)request->url.data, '/') + 2;
	const char *path = strchr(host, '/');
	const char *query = strchrnul(path, '?');
	static const char *const optional[] = {
		[ARCHIVE_SESSION] = "x-amz-security-token",
		[ARCHIVE_ENCRYPTION] = "x-amz-server-side-encryption",
		[ARCHIVE_KMS_KEY] = "x-amz-server-side-encryption-aws-kms-key-id",
	};
	bool is_put = strcmp(request->method, "PUT") == 0;
	struct archive_buffer lines = {0}, text = {0};
	char names[256], date[32], hex[HEX_BYTES] = "";
	char *end;

	if (is_put) { /* some servers check a body only against its MD5 */
		uint8_t digest[MD5_DIGEST_SIZE];
		char base64[2 * MD5_DIGEST_SIZE] = "";
		struct md5_ctx md5;

		md5_init(&md5);
		md5_update(&md5, request->body.size_bytes, request->body.data);
		md5_digest(&md5, sizeof(digest), digest);
		base64_encode_raw(base64, sizeof(digest), digest);
		print(&lines, "content-md5:%s\ncontent-type:application/octet-stream\n", base64);
	}
	(void)strftime(date, sizeof(date), "%Y%m%dT%H%M%SZ",
		       gmtime_r(&(time_t){time(NULL)}, &(struct tm){0}));
	print(&lines, "host:%.*s\nx-amz-content-sha256:%s\nx-amz-date:%s\n", (int)(path - host),
	      host, hash(request->body, hex), date);
	end = stpcpy(stpcpy(names, is_put ? "content-md5;content-type;" : ""),
		     "host;x-amz-content-sha256;x-amz-date");
	/* S3 accepts the headers for encryption only with an upload. */
	for (unsigned i = ARCHIVE_SESSION; i <= (is_put ? ARCHIVE_KMS_KEY : ARCHIVE_SESSION); i++) {
		if (credentials[i][0] != '\0') {
			print(&lines, "%s:%s\n", optional[i], credentials[i]);
			end = stpcpy(stpcpy(end, ";"), optional[i]);
		}
	}
	print(&text, "%s\n%.*s\n%s\n%s\n%s\n%s", request->method, (int)(query - path), path,
	      query + (*query == '?'), (const char *)lines.data, names, hex);
	hash(archive_buffer_span(&text), hex);
	text.size_bytes = 0;
	print(&text, "%.8s %s s3 aws4_request AWS4-HMAC-SHA256\n%s\n%.8s/%s/s3/aws4_request\n%s",
	      date, region, date, date, region, hex);
	sign(credentials[ARCHIVE_SECRET], (char *)text.data, hex);
	archive_buffer_fini(&text);
	return print(&lines,
		     "authorization:AWS4-HMAC-SHA256 Credential=%s/%.8s/%s/s3/aws4_request, "
		     "SignedHeaders=%s, Signature=%s",
		     credentials[ARCHIVE_KEY_ID], date, region, names, hex);
}

static CURLcode transfer(const struct archive_s3_place *place, CURL *handle,
			 struct request *request, const char **credentials)
{
	char *lines = print_headers(request, place->region, credentials);
	char *rest = lines;
	struct curl_slist *headers = dp_curl.slist_append(NULL, strsep(&rest, "\n"));
	bool has_headers = headers != NULL;
	CURLcode result = CURLE_FAILED_INIT;
	char range[48];

	(void)snprintf(range, sizeof(range), "%" PRIu64 "-%" PRIu64, request->range.at_bytes,
		       request->range.at_bytes + request->range.size_bytes - 1);
	while (has_headers && rest != NULL)
		has_headers = dp_curl.slist_append(headers, strsep(&rest, "\n")) != NULL;
	free(lines);
	if (place->ca[0] != '\0')
		(void)DP_CURL_SET(handle, CAPATH, NULL);
	if (has_headers &&
	    (strcmp(request->method, "PUT") != 0 ||
	     (DP_CURL_SET(handle, POSTFIELDSIZE_LARGE, (curl_off_t)request->body.size_bytes) &&
	      DP_CURL_SET(handle, POSTFIELDS, request->body.data))) &&
	    (place->ca[0] == '\0' || DP_CURL_SET(handle, CAINFO, place->ca)) &&
	    (request->range.size_bytes == 0 || DP_CURL_SET(handle, RANGE, range)) &&
	    DP_CURL_SET(handle, URL, request->url.data) &&
	    DP_CURL_SET(handle, CUSTOMREQUEST, request->method) &&
	    DP_CURL_SET(handle, HTTPHEADER, headers) &&
	    DP_CURL_SET(handle, USERAGENT, "quorate/" QUORATE_VERSION) &&
	    DP_CURL_SET(handle, HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
	    DP_CURL_SET(handle, PROXY, "") && DP_CURL_SET(handle, NOSIGNAL, 1L) &&
	    DP_CURL_SET(handle, CONNECTTIMEOUT, place->timeout_s) &&
	    DP_CURL_SET(handle, LOW_SPEED_TIME, place->timeout_s) &&
	    DP_CURL_SET(handle, LOW_SPEED_LIMIT, STALL_BYTES_PER_S) &&
	    DP_CURL_SET(handle, TIMEOUT, REQUEST_MAX_S) &&
	    DP_CURL_SET(handle, HEADERFUNCTION, take_header) &&
	    DP_CURL_SET(handle, HEADERDATA, request->refusal.region) &&
	    DP_CURL_SET(handle, WRITEFUNCTION, take_body) &&
	    DP_CURL_SET(handle, WRITEDATA, request))
		result = dp_curl.easy_perform(handle);
	(void)dp_curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &request->status);
	dp_curl.easy_reset(handle);
	dp_curl.slist_free_all(headers);
	return result;
}

/** Returns an idle handle, or else a new one. */
static CURL *take_handle(struct s3 *s3)
{
	CURL *handle = NULL;

	(void)pthread_mutex_lock(&s3->lock);
	if (s3->idle.size_bytes != 0) {
		s3->idle.size_bytes -= sizeof(handle);
		memcpy(&handle, s3->idle.data + s3->idle.size_bytes, sizeof(handle));
	}
	(void)pthread_mutex_unlock(&s3->lock);
	return handle != NULL ? handle : dp_curl.easy_init();
}

static enum qr_error attempt(struct s3 *s3, struct request *request, const char **credentials,
			     struct store_problem *problem)
{
	CURL *handle = take_handle(s3);
	enum qr_error error;
	CURLcode result;

	s3->bucket.requests++;
	request->answer.size_bytes = 0;
	request->refusal = (struct archive_s3_refusal){0};
	result = handle != NULL ? transfer(&s3->place, handle, request, credentials)
				: CURLE_FAILED_INIT;
	error = result == CURLE_OK ? judge(s3, request, problem) : explain(s3, result, problem);
	if (error != QR_OK && error != QR_NOT_FOUND) {
		dp_curl.easy_cleanup(handle); /* a new connection may reach a healthier server */
		return error;
	}
	s3->has_worked = true;
	(void)pthread_mutex_lock(&s3->lock);
	archive_buffer_add(&s3->idle, &handle, sizeof(handle));
	(void)pthread_mutex_unlock(&s3->lock);
	return error;
}

static void escape(struct archive_buffer *url, const char *plain, const char *value)
{
	char *end;

	print(url, "%s", plain);
	end = (char *)archive_buffer_reserve(url, 3 * strlen(value) + 1);
	url->size_bytes += dp_percent_encode(end, value, strlen(value), DP_PERCENT_UNRESERVED);
}

/** The query has the form that is signed: sorted and escaped. */
static void build_url(const struct archive_s3_place *place, struct request *request)
{
	const struct archive_page *page = request->page;
	struct archive_buffer *url = &request->url;

	(void)snprintf(request->key, sizeof(request->key), "%s%s", place->prefix, request->name);
	print(url, "%s/%s", place->base, page != NULL ? "?" : request->key);
	if (page == NULL)
		return;
	if (page->token[0] != '\0') {
		escape(url, "continuation-token=", page->token);
		print(url, "&");
	}
	print(url, "delimiter=%%2F&list-type=2&max-keys=%u", page->wanted);
	escape(url, "&prefix=", request->key);
	if (page->token[0] == '\0' && page->after[0] != '\0') {
		escape(url, "&start-after=", request->key);
		escape(url, "", page->after);
	}
}

static enum qr_error perform(struct archive_bucket *bucket, struct request *request,
			     struct store_problem *ret_problem)
{
	struct s3 *s3 = (struct s3 *)bucket;
	struct archive_credentials credentials;
	struct store_problem problem = {""};
	bool may_renew = true;
	qr_ns until_ns = 0;
	enum qr_error error;

	if (request->body.data == NULL) /* libcurl would read standard input */
		request->body.data = (const uint8_t *)"";
	build_url(&s3->place, request);
	for (unsigned repeats = 0;; repeats++) {
		qr_ns pause_ns = PAUSE_FIRST_NS
				 << (repeats < PAUSE_DOUBLINGS ? repeats : PAUSE_DOUBLINGS);
		qr_ns now_ns;

		error = archive_credentials_read(&s3->source, &credentials, &problem);
		if (error == QR_OK)
			error = attempt(s3, request, credentials.values, &problem);
		now_ns = dp_time_now();
		if (repeats == 0)
			until_ns = now_ns + (qr_ns)s3->place.timeout_s * QR_SECOND;
		if (error == QR_DENIED && may_renew &&
		    credentials.values[ARCHIVE_PROCESS][0] != '\0') {
			s3->source.is_refused = true; /* the process may have newer credentials */
			may_renew = false;
			continue;
		}
		if (error != QR_IO || now_ns >= until_ns ||
		    (!s3->has_worked && repeats + 1 >= FIRST_TRIES))
			break;
		/* The clock's last digits are the jitter: up to twice the pause. */
		(void)usleep((useconds_t)((pause_ns + pause_ns * (now_ns % 997) / 997) / 1000));
	}
	explicit_bzero(&credentials, sizeof(credentials));
	archive_buffer_fini(&request->url);
	if (request->object != NULL) {
		*request->object = request->answer;
	} else {
		archive_buffer_fini(&request->answer);
	}
	if (error != QR_OK && error != QR_NOT_FOUND)
		*ret_problem = problem;
	return error;
}

static enum qr_error put(struct archive_bucket *bucket, const char *name, struct qr_span bytes,
			 struct store_problem *problem)
{
	return perform(bucket, &(struct request){"PUT", name, .body = bytes}, problem);
}

static enum qr_error get(struct archive_bucket *bucket, const char *name,
			 struct archive_range range, struct archive_buffer *bytes,
			 struct store_problem *problem)
{
	struct request request = {"GET", name, .object = bytes, .range = range, .answer = *bytes};
	enum qr_error error = perform(bucket, &request, problem);

	if (error == QR_OK && request.status == 200 && range.size_bytes != 0) {
		size_t at_bytes = qr_earlier(range.at_bytes, bytes->size_bytes);

		bytes->size_bytes = qr_earlier(range.size_bytes, bytes->size_bytes - at_bytes);
		memmove(bytes->data, bytes->data + at_bytes, bytes->size_bytes);
	}
	return error;
}

static enum qr_error remove_object(struct archive_bucket *bucket, const char *name,
				   struct store_problem *problem)
{
	return perform(bucket, &(struct request){"DELETE", .name = name}, problem);
}

static enum qr_error list(struct archive_bucket *bucket, struct archive_page *page,
			  struct store_problem *problem)
{
	return perform(bucket, &(struct request){"GET", page->folder, .page = page}, problem);
}

static void fini(struct archive_bucket *bucket)
{
	struct s3 *s3 = (struct s3 *)bucket;

	while (s3->idle.size_bytes != 0)
		dp_curl.easy_cleanup(take_handle(s3));
	archive_buffer_fini(&s3->idle);
	(void)pthread_mutex_destroy(&s3->lock);
	(void)pthread_mutex_destroy(&s3->source.lock);
	explicit_bzero(&s3->source.cache, sizeof(s3->source.cache));
}

enum qr_error archive_s3_create(const char *url, const char *credentials,
				struct archive_bucket **ret_bucket,
				struct store_problem *ret_problem)
{
	struct archive_s3_place place;
	const char *advice = archive_s3_parse_url(url, &place);
	struct s3 *s3;

	if (advice != NULL) {
		return store_problem_set(ret_problem, QR_CONFIG, "the archive's URL is invalid: %s",
					 advice);
	}
	if (!dp_loaded_curl())
		return store_problem_set(ret_problem, QR_CONFIG, "S3 needs libcurl; install it");
	s3 = archive_allocate(sizeof(*s3) + strlen(credentials) + 1);
	s3->bucket =
		(struct archive_bucket){put, get, remove_object, list, fini, .is_server = true};
	s3->place = place;
	(void)pthread_mutex_init(&s3->lock, NULL);
	(void)pthread_mutex_init(&s3->source.lock, NULL);
	s3->source.path = memcpy(s3->credentials_path, credentials, strlen(credentials) + 1);
	s3->source.place = &s3->place;
	*ret_bucket = &s3->bucket;
	return QR_OK;
}
