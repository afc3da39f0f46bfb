/*
 * The calls that the Python package makes for each record, as built-in functions of Python. They
 * are part of libquorate, so that the package installs without a compiler. quorate/_native.py
 * describes them in its class Calls. Older packages call them too, so never change one.
 *
 * Each function runs under the client's lock, and returns the library's code unless it says
 * otherwise. Python runs no signal handler inside one, so Ctrl-C cannot separate a call of the
 * library from the note of its effect.
 */
#include "consensus/base/assert.h"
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

#define RECORD_TEXTS 3	 /* the first items of the class Record: value, key and headers */
#define RECORD_NUMBERS 5 /* its other items */
#define SEND_ITEMS 4	 /* a delivery, and the fields of its record */
#define RESULTS_MAX 64u	 /* in one call of the library */
#define NOTICES (QUORATE_NOTICE_GAINED | QUORATE_NOTICE_REVOKED | QUORATE_NOTICE_LOST)

/* Only the package calls these functions, so most of them trust the count of their arguments. */
#define FUNCTION(name)                                                                             \
	static PyObject *name(PyObject *self __attribute__((unused)), PyObject *const *arguments,  \
			      ssize_t count __attribute__((unused)))

/* NOLINTNEXTLINE(bugprone-macro-parentheses): it declares a member */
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

static void *handle_of(PyObject *address)
{
	QR_ASSERT(address != py.none);
	return (void *)(uintptr_t)py.number(address); /* NOLINT(performance-no-int-to-ptr) */
}

/** Set dict[number]. Like the functions below, this returns false after raising an exception. */
static bool store(PyObject *dict, uint64_t number, PyObject *value)
{
	PyObject *key = py.integer(number);
	bool is_stored = key != NULL && py.store(dict, key, value) == 0;

	py.release(key);
	return is_stored;
}

/** Borrow the content of bytes. None gives NULL. */
static bool read_bytes(PyObject *object, const void **ret_data, size_t *ret_size_bytes)
{
	ssize_t size_bytes = 0;
	char *data = NULL;

	if (object != py.none && py.span(object, &data, &size_bytes) != 0)
		return false;
	*ret_data = data;
	*ret_size_bytes = (size_t)size_bytes;
	return true;
}

static PyObject *kept(PyObject *object)
{
	py.keep(object);
	return object;
}

/** Put new references into a tuple. An item that is NULL has raised an exception. */
static bool fill(PyObject *tuple, ssize_t first, PyObject *const *items, ssize_t count)
{
	bool is_whole = true;

	for (ssize_t i = 0; i < count; i++)
		is_whole &= items[i] != NULL && py.tuple_set(tuple, first + i, items[i]) == 0;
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

/** The record borrows from the three `fields`. Free its headers, also after a failure. */
static bool read_record(PyObject *const *fields, struct quorate_record *record)
{
	struct quorate_header *headers = NULL;
	unsigned long long timestamp_ns;
	long long partition;
	PyObject *pairs;
	ssize_t count;

	record->size = sizeof(*record);
	if (!read_bytes(fields[0], &record->value, &record->value_bytes) ||
	    !read_bytes(fields[1], &record->key, &record->key_bytes))
		return false;
	if (fields[2] == py.none)
		return true;
	if (!py.parse(fields[2], "OKL", &pairs, &timestamp_ns, &partition) ||
	    (count = py.tuple_size(pairs)) < 0)
		return false;
	if (count != 0 && (headers = calloc((size_t)count, sizeof(*headers))) == NULL)
		return py.no_memory() != NULL;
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

FUNCTION(send_records)
{
	struct quorate_writer *writer = handle_of(arguments[0]);
	PyObject *const *sends = arguments + 3;
	size_t record_count = (size_t)(count - 3) / SEND_ITEMS;
	struct quorate_record lone = {0};
	struct quorate_record *records =
		record_count == 1 ? &lone : calloc(record_count, sizeof(*records));
	int error = QUORATE_OK;
	bool is_sound = true;
	size_t taken = 0;

	if (records == NULL)
		return py.no_memory();
	for (size_t i = 0; is_sound && i < record_count; i++)
		is_sound = read_record(sends + i * SEND_ITEMS + 1, &records[i]);
	if (is_sound && arguments[2] != py.none) {
		records->flags |= QUORATE_RECORD_OFFSET;
		records->offset = py.number(arguments[2]);
		is_sound = py.has_raised() == NULL;
	}
	if (is_sound) {
		error = quorate_writer_send_many(writer, records, record_count, 0, &taken);
		quorate_background_notify(writer->handle.client,
					  taken != 0 ? writer->pending - taken : 0);
	}
	for (size_t i = 0; is_sound && i < taken; i++) {
		is_sound = store(arguments[1], writer->next_sequence - taken + i,
				 sends[i * SEND_ITEMS]);
	}
	for (size_t i = 0; i < record_count; i++)
		free((void *)records[i].headers);
	if (records != &lone)
		free(records);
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
	bool is_sound = sequence != NULL && outcome != NULL && fill(outcome, 0, items, 3);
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

FUNCTION(collect)
{
	struct quorate_result results[RESULTS_MAX] = {{.size = sizeof(*results)}};
	const struct collection to = {arguments[1], arguments[2], arguments[3], arguments[4]};
	struct quorate_writer *writer = handle_of(arguments[0]);
	size_t taken;

	while (quorate_writer_results(writer, results, RESULTS_MAX, 0, &taken) == QUORATE_OK &&
	       taken != 0) {
		for (size_t i = 0; i < taken; i++) {
			if (!deliver(&results[i], &to))
				return NULL;
		}
	}
	return code_of(QUORATE_OK);
}

static PyObject *send_to_log(PyObject *const *arguments, bool is_of_machine)
{
	void *handle = handle_of(arguments[0]);
	struct quorate_record record = {0};
	PyObject *code = NULL;
	size_t log_bytes;
	const void *log;

	if (read_bytes(arguments[1], &log, &log_bytes) && read_record(arguments + 2, &record)) {
		code = code_of(is_of_machine ? quorate_machine_emit(handle, log, &record)
					     : quorate_transaction_send(handle, log, &record, 0));
	}
	free((void *)record.headers);
	return code;
}

FUNCTION(transaction_send)
{
	return send_to_log(arguments, false);
}

FUNCTION(emit)
{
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

/** Makes records from one tuple of items. A number that repeats stays in place. */
struct record_maker {
	PyObject *type;
	PyObject *arguments; /* of tuple.__new__ */
	PyObject *items;     /* the only one of those arguments */
	uint64_t numbers[RECORD_NUMBERS];
	bool is_filled;
};

static PyObject *record_of(struct record_maker *maker, const struct quorate_record *record)
{
	const uint64_t numbers[RECORD_NUMBERS] = {
		record->partition, record->offset, record->timestamp_ns, record->append_time_ns,
		(record->flags & QUORATE_RECORD_OPAQUE) != 0 ? record->count : 0};
	PyObject *texts[RECORD_TEXTS] = {py.bytes(record->value, (ssize_t)record->value_bytes),
					 record->key != NULL
						 ? py.bytes(record->key, (ssize_t)record->key_bytes)
						 : kept(py.none),
					 headers_of(record)};
	bool is_whole = fill(maker->items, 0, texts, RECORD_TEXTS);
	PyObject *object;

	for (ssize_t i = 0; is_whole && i < RECORD_NUMBERS; i++) {
		if (!maker->is_filled || numbers[i] != maker->numbers[i]) {
			is_whole = fill(maker->items, RECORD_TEXTS + i,
					(PyObject *[]){py.integer(numbers[i])}, 1);
		}
		maker->numbers[i] = numbers[i];
	}
	maker->is_filled = true;
	object = is_whole ? py.new_tuple(maker->type, maker->arguments, NULL) : NULL;
	if (object != NULL)
		py.untrack(object); /* It cannot be part of a cycle. */
	return object;
}

static PyObject *notice_of(const struct quorate_record *notice)
{
	return py.build("IIK", notice->flags, notice->partition,
			(unsigned long long)notice->offset);
}

FUNCTION(fetch)
{
	size_t most = py.number(arguments[1]);
	struct quorate_record *records = malloc(most * sizeof(*records));
	struct record_maker maker = {.type = arguments[2]};
	size_t taken = 0;
	bool is_sound;
	int error;

	if (records == NULL)
		return py.no_memory();
	records->size = sizeof(*records);
	error = quorate_consumer_fetch(handle_of(arguments[0]), records, most, 0, &taken);
	maker.items = py.tuple(RECORD_TEXTS + RECORD_NUMBERS);
	maker.arguments = py.build("(N)", maker.items);
	is_sound = maker.arguments != NULL;
	for (const struct quorate_record *next = records; is_sound && next < records + taken;
	     next++) {
		is_sound = (next->flags & NOTICES) != 0
				   ? append(arguments[4], notice_of(next))
				   : append(arguments[3], record_of(&maker, next));
	}
	py.release(maker.arguments);
	free(records);
	return is_sound ? code_of(error) : NULL;
}

FUNCTION(mark)
{
	uint32_t partition = (uint32_t)py.number(arguments[1]);
	uint64_t next = py.number(arguments[2]);

	if (py.has_raised() != NULL)
		return NULL;
	return code_of(quorate_consumer_mark(handle_of(arguments[0]), partition, next));
}

/* ---- state machines ---- */

FUNCTION(submit)
{
	struct quorate_command command = {.size = sizeof(command),
					  .sequence = py.number(arguments[5])};
	const void *sender;
	size_t sender_bytes;
	uint64_t ticket;
	int error;

	if (py.has_raised() != NULL ||
	    !read_bytes(arguments[3], &command.data, &command.size_bytes) ||
	    !read_bytes(arguments[4], &sender, &sender_bytes))
		return NULL;
	command.sender = sender;
	error = quorate_machine_submit(handle_of(arguments[0]), &command, 0, &ticket);
	if (error == QUORATE_OK && !store(arguments[1], ticket, arguments[2]))
		return NULL;
	return code_of(error);
}

FUNCTION(query)
{
	const void *data;
	size_t size_bytes;
	uint64_t ticket;
	int error;

	if (!read_bytes(arguments[3], &data, &size_bytes))
		return NULL;
	error = quorate_machine_query(handle_of(arguments[0]), data, size_bytes, 0, &ticket);
	if (error == QUORATE_OK && !store(arguments[1], ticket, arguments[2]))
		return NULL;
	return code_of(error);
}

FUNCTION(next_event)
{
	const struct quorate_event *event;
	int error = quorate_machine_next(handle_of(arguments[0]), 0, &event);

	if (error == QUORATE_OK &&
	    !append(arguments[1],
		    py.build("iiNKKKKiI", event->kind, event->error,
			     py.bytes(event->data, (ssize_t)event->size_bytes),
			     (unsigned long long)event->ticket, (unsigned long long)event->offset,
			     (unsigned long long)event->time_ns, (unsigned long long)event->epoch,
			     event->wants_reply, event->version)))
		return NULL;
	return code_of(error);
}

/* ---- the client ---- */

FUNCTION(notify)
{
	quorate_background_notify(handle_of(arguments[0]), py.number(arguments[1]));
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

/**
 * Make the named function a built-in function of Python. Only the package calls this.
 * Returns a new reference, or NULL if the name is unknown or the process has no CPython.
 */
QUORATE_API PyObject *quorate_python_function(const char *name);

PyObject *quorate_python_function(const char *name)
{
#define METHOD(function)                                                                           \
	{                                                                                          \
#function, function, DP_PY_METH_FASTCALL, NULL                                     \
	}
	static struct py_method methods[] = {
		METHOD(send_records), METHOD(collect), METHOD(transaction_send), METHOD(emit),
		METHOD(fetch),	      METHOD(mark),    METHOD(submit),		 METHOD(query),
		METHOD(next_event),   METHOD(notify)};
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, find_python);
	for (size_t i = 0; py.new_tuple != NULL && i < sizeof(methods) / sizeof(*methods); i++) {
		if (strcmp(methods[i].ml_name, name) == 0)
			return py.function(&methods[i], NULL, NULL);
	}
	return NULL;
}
