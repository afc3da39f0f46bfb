#!/usr/bin/env python3
"""/openapi.json says what the daemon does: every route is described and nothing else, all references lead
somewhere, examples fit their schemas, and every problem that the sources can tell of is listed."""

import glob
import os
import re
import sys

SOURCE = os.environ.get("QUORATE_SOURCE") or os.path.abspath(f"{os.path.dirname(__file__)}/../../..")
sys.path.insert(0, os.path.join(SOURCE, "tests/system"))

import api_contract  # noqa: E402  pylint: disable=wrong-import-position
import openapi  # noqa: E402  pylint: disable=wrong-import-position

CALL = "/v1/services/{service}/call/{path}"


def read(path):
    with open(path, encoding="utf-8") as source:
        return source.read()


def walk(thing, where="#"):
    """Every object of a document, with where it is."""
    if isinstance(thing, dict):
        yield where, thing
        for name, member in thing.items():
            yield from walk(member, f"{where}/{name}")
    elif isinstance(thing, list):
        for position, item in enumerate(thing):
            yield from walk(item, f"{where}/{position}")


def sources(*folders):
    return "".join(read(path) for folder in folders for path in glob.glob(f"{SOURCE}/control/daemon/{folder}/*.c"))


def routes():
    """Of the tables: (method, path): whether it takes a body, and the names of its query; None: any."""
    text = sources("api", "api/records", "oauth", "services/routes", "services/simple")
    shared = read(f"{SOURCE}/control/shared/api/actions.inc")
    rows = re.findall(r'(?:\{ACTION\(|^ROW\(\w+, )([A-Z]+), "([^"]+)", (NULL|&\w+), (?:"([^"]*)"|(NULL)),', text + shared, re.M)
    assert len(rows) == len(re.findall(r"(?:\t|= )\{(?:ACTION\([A-Z]|&ctl_action_)", text)), "the tables and the actions differ"
    table = rows + [(method, CALL, "NULL", "", "NULL") for method in re.findall(r"\bCALL\(([A-Z]+),", text)]
    return {(method.lower(), path): (body != "NULL", None if anything else set(query.replace("*", "").split()))
            for method, path, body, query, anything in table}


def told_problems():
    """Codes that the sources put into problem documents."""
    text = sources("http", "gate", "oauth", "api", "api/records", "services/*", "../shared/registry", "../shared/services")
    codes = set(re.findall(r'ctl_http_problem\(\s*[^"]*?\s*\d{3},\s*"([a-z-]+)"', text))
    codes |= set(re.findall(r'(?:ctl_api_refuse|ctl_records_problem)\(\s*[^"]*?\s*\d{3},\s*"([a-z-]+)"', text))
    codes |= set(re.findall(r'\d{3},\s*code_of\(\w+,\s*"([a-z-]+)"', text))
    codes |= set(re.findall(r'QR_TOO_LARGE \? "([a-z-]+)" : "([a-z-]+)"', text)[0])
    for kind in ("user", "client", "role", "issuer"):  # control/daemon/identity makes them of the kind's name
        codes |= {f"no-such-{kind}", f"{kind}-exists"}
    codes |= set(re.findall(r'\{\d{3},\s*"([a-z-]+)"', sources("services/proxy")))
    codes |= set(re.findall(r'\{QUORATE_\w+, \d{3}, "([a-z-]+)"', text))
    codes |= set(re.findall(r'ctl_registry_refuse\(\s*[\w>-]+,\s*"([a-z-]+)"', text)) - {"stale-report"}  # of daemons
    codes |= {"services-unavailable", "built-in", "in-use", "mode-only-rises", "too-many"}
    codes |= set(re.findall(r'>problem = "([a-z-]+)"', read(f"{SOURCE}/control/shared/base/envelope.c")))
    state = "".join(read(path) for path in glob.glob(f"{SOURCE}/control/daemon/state/*.c"))
    return codes | set(re.findall(r'ctl_state_refuse\(\s*[\w>-]+,\s*"([a-z-]+)"', state))


def every_route_is_described_and_nothing_else(description):
    """every route is described, and nothing else"""
    described = {(method, path) for path, method, _, _ in description.operations()}
    assert described == set(routes()), f"only here or there: {described ^ set(routes())}"


def references_lead_somewhere(description):
    """every reference leads somewhere, and everything is referred to"""
    used = set()
    for where, thing in walk(description.document):
        if "$ref" in thing:
            assert description.resolve(thing) is not None, where
            used.add(thing["$ref"])
    for kind, things in description.document["components"].items():
        for name in things:
            assert kind == "securitySchemes" or f"#/components/{kind}/{name}" in used, f"nobody needs {kind}/{name}"


def parameters_are_those_of_the_path(description):
    """a path's parameters are described, and no others"""
    for path, method, _, parameters in description.operations():
        named = {parameter["name"] for parameter in parameters if parameter["in"] == "path"}
        assert named == set(re.findall(r"\{(\w+)\}", path)), f"{method} {path}: {named}"


def what_a_request_takes_is_described(description):
    """what a request takes in its body and its query is described, and nothing else"""
    for path, method, operation, parameters in description.operations():
        takes_body, query = routes()[method, path]
        takes_body |= method != "get" and path in (CALL, "/soap", "/v1/logs/{log}/records", "/v1/transactions")  # which is no JSON
        takes_body |= path.startswith("/v1/machines/")  # likewise
        assert takes_body == ("requestBody" in operation), f"{method} {path}: body"
        described = {parameter["name"] + "?" * ("true" in parameter["schema"].get("enum", []))
                     for parameter in parameters if parameter["in"] == "query"}
        assert described == (query or set()), f"{method} {path}: {described} and {query}"


def examples_fit(description):
    """examples fit their schemas"""
    count = 0
    for where, thing in walk(description.document):
        if "example" in thing and "/example" not in where:
            wrong = description.check(thing["example"], thing, closed=True)
            assert not wrong, f"{where}: {wrong}"
            count += 1
    assert count > 5


def schemas_are_understood(description):
    """the checker knows every keyword that the schemas use"""
    for where, thing in walk(description.document["components"]["schemas"]):
        if where.split("/")[-1] not in ("properties", "example", "schemas", "#") and "/example" not in where:
            assert set(thing) <= openapi.KNOWN, f"{where}: {set(thing) - openapi.KNOWN}"


def the_checker_finds_what_is_wrong(description):
    """the checker finds what is wrong with a value"""
    schema = {"$ref": "#/components/schemas/Operation"}
    good = description.resolve(schema)["example"]
    assert not description.check(good, schema, closed=True)
    for name, bad in [("id", -1), ("id", "1"), ("id", True), ("kind", "x"), ("ended_ms", "now"), ("more", 1)]:
        assert description.check({**good, name: bad}, schema, closed=True), f"{name} = {bad!r} passed"
    for name in good:
        assert description.check({key: value for key, value in good.items() if key != name}, schema), name


def problems_are_listed(description):
    """every problem that is told is listed with its status, and nothing else"""
    listed = description.document["x-problems"]
    told = told_problems()
    assert told == set(listed), f"only here or there: {told ^ set(listed)}"
    for where, thing in walk(description.document["components"]["responses"]):
        for code in thing.get("x-problems", []):
            assert code in listed, f"{where}: {code}"
    for path, method, operation, _ in description.operations():
        for status, response in operation["responses"].items():
            for code in response.get("x-problems", []):
                assert str(listed[code]["status"]) == status, f"{method} {path}: {code} is no {status}"


TESTS = [every_route_is_described_and_nothing_else, references_lead_somewhere, parameters_are_those_of_the_path,
         what_a_request_takes_is_described, examples_fit, schemas_are_understood, the_checker_finds_what_is_wrong,
         problems_are_listed]


def main():
    with api_contract.fake() as api:
        description = api.description
    failed = False
    print(f"1..{len(TESTS)}")
    for number, test in enumerate(TESTS, 1):
        try:
            test(description)
            print(f"ok {number} - {test.__doc__}")
        except (AssertionError, KeyError) as error:
            failed = True
            print(f"not ok {number} - {test.__doc__}\n# {error!r}")
    sys.exit(failed)


if __name__ == "__main__":
    main()
