"""A description in OpenAPI 3.1, and values held against its schemas.

It knows the keywords that /openapi.json uses. One that it does not know is an error, so
that nothing is taken for checked that was not.
"""

import json
import re

KNOWN = {"type", "properties", "required", "additionalProperties", "minProperties", "items", "minItems",
         "uniqueItems", "enum", "const", "minimum", "maximum", "minLength", "maxLength", "pattern", "oneOf",
         "$ref", "title", "description", "default", "example", "format"}
TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "null": type(None)}


def has_type(value, kind):
    """Whether a value is of a JSON type; a bool is no number."""
    if kind in ("integer", "number"):
        return not isinstance(value, bool) and (isinstance(value, int) or
                                                (kind == "number" and isinstance(value, float)))
    return isinstance(value, TYPES[kind])


class Description:
    """/openapi.json."""

    def __init__(self, text):
        self.document = json.loads(text)

    def resolve(self, thing):
        """What a $ref stands for; anything else as it is. KeyError: it leads nowhere."""
        while isinstance(thing, dict) and "$ref" in thing:
            found = self.document
            for part in thing["$ref"].removeprefix("#/").split("/"):
                found = found[part]
            thing = found
        return thing

    def operations(self):
        """(path, method, operation, parameters), with the parameters that are the path's."""
        for path, item in self.document["paths"].items():
            for method, operation in item.items():
                if method != "parameters":
                    yield path, method, operation, [self.resolve(parameter) for parameter in
                                                    item.get("parameters", []) + operation.get("parameters", [])]

    def check(self, value, schema, closed=False, where="$"):
        """What is wrong with a value: a list of sentences.

        closed: a member that the schema does not name is wrong, too. Clients must bear such members,
        but the daemon and its description belong together.
        """
        schema = self.resolve(schema)
        unknown = set(schema) - KNOWN
        if unknown:
            return [f"{where}: the schema has {sorted(unknown)}, which this checker does not know"]
        if "oneOf" in schema:
            fits = [one for one in schema["oneOf"] if not self.check(value, one, closed, where)]
            return [] if len(fits) == 1 else [f"{where}: {value!r:.80} fits {len(fits)} of the alternatives"]
        kinds = schema.get("type", [])
        kinds = [kinds] if isinstance(kinds, str) else kinds
        if kinds and not any(has_type(value, kind) for kind in kinds):
            return [f"{where}: {value!r:.80} is no {' or '.join(kinds)}"]
        return self.check_value(value, schema, where) + self.check_inside(value, schema, closed, where)

    @staticmethod
    def check_value(value, schema, where):
        """What is wrong with a value by itself."""
        wrong = []
        number = isinstance(value, (int, float)) and not isinstance(value, bool)
        size = len(value) if isinstance(value, (str, list, dict)) else None
        if "enum" in schema and value is not None and value not in schema["enum"]:
            wrong.append(f"{value!r:.80} is none of {schema['enum']}")
        if "const" in schema and value != schema["const"]:
            wrong.append(f"{value!r:.80} is not {schema['const']!r}")
        if number and not schema.get("minimum", value) <= value <= schema.get("maximum", value):
            wrong.append(f"{value} is out of range")
        if isinstance(value, str) and not schema.get("minLength", 0) <= size <= schema.get("maxLength", size):
            wrong.append(f"{value!r:.80} has {size} characters")
        if isinstance(value, str) and not re.search(schema.get("pattern", ""), value):
            wrong.append(f"{value!r:.80} does not match {schema['pattern']}")
        if isinstance(value, list) and size < schema.get("minItems", 0):
            wrong.append("too few items")
        if isinstance(value, list) and schema.get("uniqueItems") and size != len({json.dumps(one) for one in value}):
            wrong.append("an item is there twice")
        if isinstance(value, dict) and size < schema.get("minProperties", 0):
            wrong.append("too few members")
        return [f"{where}: {text}" for text in wrong]

    def check_inside(self, value, schema, closed, where):
        """What is wrong with items and members."""
        wrong = []
        if isinstance(value, list):
            for position, item in enumerate(value):
                wrong += self.check(item, schema.get("items", {}), closed, f"{where}[{position}]")
        if isinstance(value, dict):
            named = schema.get("properties", {})
            others = schema.get("additionalProperties", not (closed and named))
            wrong += [f"{where}: '{name}' is missing" for name in schema.get("required", []) if name not in value]
            for name, member in value.items():
                if name in named:
                    wrong += self.check(member, named[name], closed, f"{where}.{name}")
                elif others is False:
                    wrong.append(f"{where}: '{name}' is not described")
                elif isinstance(others, dict):
                    wrong += self.check(member, others, closed, f"{where}.{name}")
        return wrong
