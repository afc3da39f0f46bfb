/*
 * The calls that the Python package makes for each record, as built-in functions of Python. They
 * are part of libquorate, so that the package installs without a compiler. quorate/_native.py
 * describes them in its class Calls. Older packages call them too, so never change one.
 *
 * Each function runs under the client's lock, and returns the library's code unless it says
 * otherwise. Python runs no signal handler inside one, so Ctrl-C cannot separate a call of the
 * library from the note of its effect.
 */
#include "dataplane/client/python/native/abi.h"
#include "dataplane/client/quorate_background.h"
#include "dataplane/client/quorate_groups.h"
#include "dataplane/client/quorate_machines.h"
#include "dataplane/client/quorate_transactions.h"
#include "dataplane/client/records/writer.h"
#include "dataplane/host/loaded.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>

#define RECORD_ITEMS 8	/* of the class Record */
#define RESULTS_MAX 64u /* in one call of the library */
#define NOTICES (QUORATE_NOTICE_GAINED | QUORATE_NOTICE_REVOKED | QUORATE_NOTICE_LOST)

/* NOLINTBEGIN(bugprone-macro-parentheses,performance-no-int-to-ptr): declarations, and handles */
#define HANDLE(address) ((void *)(address))
#define MEMBER(name, symbol, result, ...) result (*name)(__VA_ARGS__);
static struct {
	DP_PYTHON_FUNCTIONS(MEMBER)
	PyObject *(*new_tuple)(PyObject *type, PyObject *arguments, PyObject *keywords);
	PyObject *none;
} py;

static PyObject *code_of(int error)
{
	return py.integer((unsigned)error);
}

/** Set dict[number]. Like the functions below, this returns false after raising an exception. */
static bool store(PyObject *dict, uint64_t number, PyObject *value)
{
	PyObject *key = py.integer(number);
	bool is_stored = key != NULL && py.store(dict, key, value) == 0;

	py.release(key);
	return is_stored;
}

static PyObject *kept(PyObject *object)
{
	py.keep(object);
	return object;
}

/** Put new references into a tuple. An item that is NULL has raised an exception. */
static bool fill(PyObject *tuple, PyObject *const *items, ssize_t count)
{
	bool is_whole = true;

	for (ssize_t i = 0; i < count; i++)
		is_whole &= items[i] != NULL && py.tuple_set(tuple, i, items[i]) == 0;
	return is_whole;
}

/** Append a new reference to a list. */
static bool append(PyObject *list, PyObject *object)
{
	bool is_appended = object != NULL && py.append(list, object) == 0;

	py.release(object);
	return is_appended;
}

/* ---- sending ---- */

/** The record borrows the bytes of `fields`. Free its headers, also after a failure. */
static bool read_record(PyObject *fields, struct quorate_record *record)
{
	struct quorate_header *headers = NULL;
	unsigned long long timestamp_ns;
	long long partition;
	PyObject *pairs;
	ssize_t count;

	if (!py.parse(fields, "y#z#OKL", &record->value, &record->value_bytes, &record->key,
		      &record->key_bytes, &pairs, &timestamp_ns, &partition) ||
	    (count = py.tuple_size(pairs)) < 0)
		return false;
	if (count != 0 && (headers = calloc((size_t)count, sizeof(*headers))) == NULL)
		return py.no_memory() != NULL;
	record->size = sizeof(*record);
	record->headers = headers;
	record->header_count = (size_t)count;
	record->timestamp_ns = timestamp_ns;
	record->flags = partition >= 0 ? QUORATE_RECORD_PARTITION : 0;
	record->partition = partition >= 0 ? (uint32_t)partition : 0;
	for (ssize_t i = 0; i < count; i++) {
		if (!py.parse(py.tuple_get(pairs, i), "y#y#", &headers[i].name,
			      &headers[i].name_bytes, &headers[i].value, &headers[i].value_bytes))
			return false;
	}
	return true;
}

static PyObject *send_records(PyObject *self, PyObject *arguments)
{
	struct quorate_record lone = {0};
	struct quorate_record *records;
	struct quorate_writer *writer;
	PyObject *pending, *batch, *deliveries;
	unsigned long address;
	long long offset;
	size_t count, taken = 0;
	int error = QUORATE_OK;
	bool is_sound = true;

	(void)self;
	if (!py.parse(arguments, "kOOOL", &address, &pending, &batch, &deliveries, &offset))
		return NULL;
	writer = HANDLE(address);
	count = (size_t)py.tuple_size(batch);
	records = count == 1 ? &lone : calloc(count, sizeof(*records));
	if (records == NULL)
		return py.no_memory();
	for (size_t i = 0; is_sound && i < count; i++)
		is_sound = read_record(py.tuple_get(batch, (ssize_t)i), &records[i]);
	if (is_sound) {
		records->flags |= offset >= 0 ? QUORATE_RECORD_OFFSET : 0;
		records->offset = (uint64_t)offset;
		error = quorate_writer_send_many(writer, records, count, 0, &taken);
		quorate_background_notify(writer->handle.client,
					  taken != 0 ? writer->pending - taken : 0);
	}
	for (size_t i = 0; is_sound && i < taken; i++) {
		is_sound = store(pending, writer->next_sequence - taken + i,
				 py.tuple_get(deliveries, (ssize_t)i));
	}
	for (size_t i = 0; i < count; i++)
		free((void *)records[i].headers);
	free(count == 1 ? NULL : records);
	return is_sound ? code_of(error) : NULL;
}

/** The arguments of `collect`. */
struct collection {
	PyObject *pending, *attribute, *awaited, *noted;
};

static PyObject *failure_of(const struct quorate_result *result)
{
	const char *reason = quorate_reason();

	if (result->error == QUORATE_OK)
		return kept(py.none);
	return py.build("iNiK", result->error,
			py.decode(reason, (ssize_t)strlen(reason), "replace"),
			result->in_doubt != 0, (unsigned long long)result->offset);
}

static bool deliver(const struct quorate_result *result, const struct collection *to)
{
	PyObject *items[] = {py.integer(result->partition), py.integer(result->offset),
			     failure_of(result)};
	PyObject *sequence = py.integer(result->sequence);
	PyObject *outcome = py.tuple(3);
	bool is_sound = sequence != NULL && outcome != NULL && fill(outcome, items, 3);
	PyObject *delivery = is_sound ? py.find(to->pending, sequence) : NULL;

	if (delivery != NULL) {
		is_sound =
			py.set_attribute(delivery, to->attribute, outcome) == 0 &&
			((result->error == QUORATE_OK && py.find(to->awaited, delivery) == NULL) ||
			 py.append(to->noted, delivery) == 0) &&
			py.remove(to->pending, sequence) == 0;
	}
	py.release(outcome);
	py.release(sequence);
	return is_sound;
}

static PyObject *collect(PyObject *self, PyObject *arguments)
{
	struct quorate_result results[RESULTS_MAX] = {{.size = sizeof(*results)}};
	struct collection to;
	unsigned long address;
	size_t count;

	(void)self;
	if (!py.parse(arguments, "kOOOO", &address, &to.pending, &to.attribute, &to.awaited,
		      &to.noted))
		return NULL;
	while (quorate_writer_results(HANDLE(address), results, RESULTS_MAX, 0, &count) ==
		       QUORATE_OK &&
	       count != 0) {
		for (size_t i = 0; i < count; i++) {
			if (!deliver(&results[i], &to))
				return NULL;
		}
	}
	return code_of(QUORATE_OK);
}

static PyObject *send_to_log(PyObject *arguments, bool is_of_machine)
{
	struct quorate_record record = {0};
	PyObject *code = NULL;
	unsigned long address;
	PyObject *fields;
	const char *log;

	if (py.parse(arguments, "kyO", &address, &log, &fields) && read_record(fields, &record)) {
		code = code_of(
			is_of_machine ? quorate_machine_emit(HANDLE(address), log, &record)
				      : quorate_transaction_send(HANDLE(address), log, &record, 0));
	}
	free((void *)record.headers);
	return code;
}

static PyObject *transaction_send(PyObject *self, PyObject *arguments)
{
	(void)self;
	return send_to_log(arguments, false);
}

static PyObject *emit(PyObject *self, PyObject *arguments)
{
	(void)self;
	return send_to_log(arguments, true);
}

/* ---- reading ---- */

static PyObject *headers_of(const struct quorate_record *record)
{
	PyObject *pairs = py.tuple((ssize_t)record->header_count);

	for (size_t i = 0; pairs != NULL && i < record->header_count; i++) {
		const struct quorate_header *header = &record->headers[i];
		PyObject *pair = py.build(
			"NN",
			py.decode(header->name, (ssize_t)header->name_bytes, "surrogateescape"),
			py.bytes(header->value, (ssize_t)header->value_bytes));

		if (pair == NULL) {
			py.release(pairs);
			return NULL;
		}
		(void)py.tuple_set(pairs, (ssize_t)i, pair);
	}
	return pairs;
}

/** @param arguments  a tuple that holds a tuple of RECORD_ITEMS, which each record reuses. */
static PyObject *record_of(const struct quorate_record *record, PyObject *type, PyObject *arguments)
{
	PyObject *items[RECORD_ITEMS] = {
		py.bytes(record->value, (ssize_t)record->value_bytes),
		record->key != NULL ? py.bytes(record->key, (ssize_t)record->key_bytes)
				    : kept(py.none),
		headers_of(record),
		py.integer(record->partition),
		py.integer(record->offset),
		py.integer(record->timestamp_ns),
		py.integer(record->append_time_ns),
		py.integer((record->flags & QUORATE_RECORD_OPAQUE) != 0 ? record->count : 0)};
	PyObject *object = fill(py.tuple_get(arguments, 0), items, RECORD_ITEMS)
				   ? py.new_tuple(type, arguments, NULL)
				   : NULL;

	if (object != NULL)
		py.untrack(object); /* It cannot be part of a cycle. */
	return object;
}

static PyObject *fetch(PyObject *self, PyObject *arguments)
{
	PyObject *type, *fetched, *notices, *scratch;
	struct quorate_record *records;
	unsigned long address;
	unsigned most;
	size_t count = 0;
	bool is_sound;
	int error;

	(void)self;
	if (!py.parse(arguments, "kIOOO", &address, &most, &type, &fetched, &notices))
		return NULL;
	records = malloc(most * sizeof(*records));
	if (records == NULL)
		return py.no_memory();
	records->size = sizeof(*records);
	error = quorate_consumer_fetch(HANDLE(address), records, most, 0, &count);
	scratch = py.build("(N)", py.tuple(RECORD_ITEMS));
	is_sound = scratch != NULL;
	for (size_t i = 0; is_sound && i < count; i++) {
		is_sound = (records[i].flags & NOTICES) == 0
				   ? append(fetched, record_of(&records[i], type, scratch))
				   : append(notices,
					    py.build("IIK", records[i].flags, records[i].partition,
						     (unsigned long long)records[i].offset));
	}
	py.release(scratch);
	free(records);
	return is_sound ? code_of(error) : NULL;
}

static PyObject *mark(PyObject *self, PyObject *arguments)
{
	unsigned long long next;
	unsigned long address;
	unsigned partition;

	(void)self;
	if (!py.parse(arguments, "kIK", &address, &partition, &next))
		return NULL;
	return code_of(quorate_consumer_mark(HANDLE(address), partition, next));
}

/* ---- state machines ---- */

static PyObject *submit(PyObject *self, PyObject *arguments)
{
	struct quorate_command command = {.size = sizeof(command)};
	unsigned long long sequence;
	PyObject *pending, *outcome;
	unsigned long address;
	ssize_t sender_bytes;
	uint64_t ticket;
	int error;

	(void)self;
	if (!py.parse(arguments, "kOOy#z#K", &address, &pending, &outcome, &command.data,
		      &command.size_bytes, &command.sender, &sender_bytes, &sequence))
		return NULL;
	command.sequence = sequence;
	error = quorate_machine_submit(HANDLE(address), &command, 0, &ticket);
	return error != QUORATE_OK || store(pending, ticket, outcome) ? code_of(error) : NULL;
}

static PyObject *next_event(PyObject *self, PyObject *arguments)
{
	const struct quorate_event *event;
	PyObject *events, *object;
	unsigned long address;
	int error;

	(void)self;
	if (!py.parse(arguments, "kO", &address, &events))
		return NULL;
	error = quorate_machine_next(HANDLE(address), 0, &event);
	if (error != QUORATE_OK)
		return code_of(error);
	object = py.build("iiNKKKKi", event->kind, event->error,
			  py.bytes(event->data, (ssize_t)event->size_bytes),
			  (unsigned long long)event->ticket, (unsigned long long)event->offset,
			  (unsigned long long)event->time_ns, (unsigned long long)event->epoch,
			  event->wants_reply);
	return append(events, object) ? code_of(QUORATE_OK) : NULL;
}

/* ---- the client ---- */

static PyObject *notify(PyObject *self, PyObject *arguments)
{
	unsigned long long unanswered;
	unsigned long address;

	(void)self;
	if (!py.parse(arguments, "kK", &address, &unanswered))
		return NULL;
	quorate_background_notify(HANDLE(address), unanswered);
	return code_of(QUORATE_OK);
}

static void find_python(void)
{
	PyTypeObject *tuple_type = dlsym(RTLD_DEFAULT, "PyTuple_Type");

#define FIND(name, symbol, ...) &&dp_loaded_find(RTLD_DEFAULT, &py.name, #symbol)
	if (tuple_type != NULL DP_PYTHON_FUNCTIONS(FIND)) {
		void *slot = py.slot(tuple_type, DP_PY_TP_NEW);

		py.none = py.build("");
		memcpy(&py.new_tuple, &slot, sizeof(slot));
	}
}
/* NOLINTEND(bugprone-macro-parentheses,performance-no-int-to-ptr) */

/** For the package alone. Returns a new reference; NULL: no such function, or no CPython. */
QUORATE_API PyObject *quorate_python_function(const char *name);

PyObject *quorate_python_function(const char *name)
{
#define METHOD(function)                                                                           \
	{                                                                                          \
#function, function, DP_PY_METH_VARARGS, NULL                                      \
	}
	static struct py_method methods[] = {
		METHOD(send_records), METHOD(collect),	  METHOD(transaction_send),
		METHOD(emit),	      METHOD(fetch),	  METHOD(mark),
		METHOD(submit),	      METHOD(next_event), METHOD(notify)};
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, find_python);
	for (size_t i = 0; py.new_tuple != NULL && i < sizeof(methods) / sizeof(*methods); i++) {
		if (strcmp(methods[i].ml_name, name) == 0)
			return py.function(&methods[i], NULL, NULL);
	}
	return NULL;
}
