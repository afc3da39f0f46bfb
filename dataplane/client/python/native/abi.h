/*
 * What calls.c uses of CPython's stable ABI. The library finds these in the running interpreter,
 * so it needs neither Python's headers nor its library. A test compares this file with Python.h.
 */
#ifndef DP_CLIENT_PYTHON_NATIVE_ABI_H
#define DP_CLIENT_PYTHON_NATIVE_ABI_H

#include <sys/types.h>

#ifndef Py_PYTHON_H
/* NOLINTBEGIN(readability-identifier-naming): these are Python's names */
typedef struct py_object PyObject;
typedef struct py_type PyTypeObject;
typedef struct py_method PyMethodDef;
/* NOLINTEND(readability-identifier-naming) */
#endif

#define DP_PY_METH_FASTCALL 0x80
#define DP_PY_TP_NEW 65

struct py_method {
	const char *ml_name;
	PyObject *(*ml_meth)(PyObject *self, PyObject *const *arguments, ssize_t count);
	int ml_flags;
	const char *ml_doc;
};

/* Each row has our name, the symbol, the result and the parameters. */
#define DP_PYTHON_FUNCTIONS(X)                                                                     \
	X(parse, _PyArg_ParseTuple_SizeT, int, PyObject *, const char *, ...)                      \
	X(build, _Py_BuildValue_SizeT, PyObject *, const char *, ...)                              \
	X(release, Py_DecRef, void, PyObject *)                                                    \
	X(keep, Py_IncRef, void, PyObject *)                                                       \
	X(no_memory, PyErr_NoMemory, PyObject *, void)                                             \
	X(integer, PyLong_FromUnsignedLongLong, PyObject *, unsigned long long)                    \
	X(number, PyLong_AsUnsignedLongLong, unsigned long long, PyObject *)                       \
	X(has_raised, PyErr_Occurred, PyObject *, void)                                            \
	X(span, PyBytes_AsStringAndSize, int, PyObject *, char **, ssize_t *)                      \
	X(bytes, PyBytes_FromStringAndSize, PyObject *, const char *, ssize_t)                     \
	X(decode, PyUnicode_DecodeUTF8, PyObject *, const char *, ssize_t, const char *)           \
	X(tuple, PyTuple_New, PyObject *, ssize_t)                                                 \
	X(tuple_size, PyTuple_Size, ssize_t, PyObject *)                                           \
	X(tuple_get, PyTuple_GetItem, PyObject *, PyObject *, ssize_t)                             \
	X(tuple_set, PyTuple_SetItem, int, PyObject *, ssize_t, PyObject *)                        \
	X(append, PyList_Append, int, PyObject *, PyObject *)                                      \
	X(store, PyDict_SetItem, int, PyObject *, PyObject *, PyObject *)                          \
	X(find, PyDict_GetItem, PyObject *, PyObject *, PyObject *)                                \
	X(remove, PyDict_DelItem, int, PyObject *, PyObject *)                                     \
	X(set_attribute, PyObject_SetAttr, int, PyObject *, PyObject *, PyObject *)                \
	X(untrack, PyObject_GC_UnTrack, void, void *)                                              \
	X(slot, PyType_GetSlot, void *, PyTypeObject *, int)                                       \
	X(function, PyCFunction_NewEx, PyObject *, PyMethodDef *, PyObject *, PyObject *)

#endif
