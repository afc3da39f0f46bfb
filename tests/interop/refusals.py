#!/usr/bin/python3
"""What RFC 8725 says must be refused: one test for each kind, and the reason is compared too.

Wherever it can be, a token is rightly signed and has only the one fault. A kind yields (JWK, token, reason).
"""

import hashlib
import hmac

from cryptography.hazmat.primitives.asymmetric import utils

from forge import ALGORITHMS, CLAIMS, Key, decode, encode, key_of, number, tap, verdicts

P256_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
ED_ORDER = 2**252 + 27742317777372353535851937790883648493
ED_PRIME = 2**255 - 19
ED_ORDER_8 = 0x05FC536D880238B13933C6D305ACDFD5F098EFF289F4C345B027B2C28F95E826  # y of such a point
NOWHERE = "https://keys.invalid/"  # RFC 6761: no such host


def keys():
    return map(key_of, ALGORITHMS)


def body(algorithm):
    return f"{encode({'alg': algorithm})}.{encode(CLAIMS)}"


def without(key, *names):
    return {name: value for name, value in key.jwk.items() if name not in names}


def good():
    """The tokens that the other tests spoil are valid"""
    for key in keys():
        yield key.jwk, key.token(), "valid"


def none():
    """none in any spelling"""
    for key in keys():
        for name in ("none", "None", "NONE", "nOnE", "none ", ""):
            yield key.jwk, body(name) + ".", "ALGORITHM"
            yield without(key, "alg"), key.finish(body(name)), "ALGORITHM"
        for header in ("{}", '{"alg":null}', '{"alg":["none"]}', f'{{"alg":"{key.algorithm}\\u0000none"}}'):
            yield key.jwk, key.finish(f"{encode(header)}.{encode(CLAIMS)}"), "MALFORMED"
        yield key.jwk, body("none"), "MALFORMED"


def confusion():
    """A public key as the secret of HS256"""
    for key in map(key_of, ("RS256", "ES256", "EdDSA")):
        for secret in (key.pem(), decode(key.jwk.get("n") or key.jwk["x"]), b""):
            token = f"{body('HS256')}.{encode(hmac.digest(secret, body('HS256').encode(), 'sha256'))}"
            yield without(key, "alg"), token, "ALGORITHM"
            yield {**without(key, "alg"), "k": encode(secret)}, token, "ALGORITHM"
            yield {**key.jwk, "alg": "HS256"}, token, "NO_KEY"


def header_chooses():
    """Another algorithm than the key's"""
    rs256, ps256 = key_of("RS256"), key_of("PS256")
    yield rs256.jwk, rs256.finish(body("PS256"), "PS256"), "ALGORITHM"
    yield without(rs256, "alg"), rs256.finish(body("PS256"), "PS256"), "ALGORITHM"
    yield ps256.jwk, ps256.finish(body("RS256"), "RS256"), "ALGORITHM"
    yield ps256.jwk, ps256.finish(body("PS256"), "RS256"), "SIGNATURE"
    secret = key_of("HS256")
    yield secret.jwk, f"{body('HS512')}.{encode(hmac.digest(secret.private, body('HS512').encode(), 'sha512'))}", "ALGORITHM"
    for key in keys():
        yield key.jwk, key.finish(body(key.algorithm.lower())), "ALGORITHM"


def untyped():
    """Keys without a type"""
    for key in keys():
        yield without(key, "kty"), key.token(), "NO_KEY"
        for kind in (None, "", key.jwk["kty"].swapcase()):
            yield {**key.jwk, "kty": kind}, key.token(), "NO_KEY"


def other_purpose():
    """Keys for another purpose, or with another kid"""
    for key in keys():
        for more in ({"use": "enc"}, {"key_ops": ["encrypt"]}, {"kid": "other"}):
            yield {**key.jwk, **more}, key.token(kid="this"), "NO_KEY"


def weak():
    """Short secrets and weak keys"""
    for key in (Key("HS256", 31), Key("HS256", 0), Key("RS256", 1024), Key("PS256", 2047)):
        yield key.jwk, key.token(), "NO_KEY"
    digest_info = bytes.fromhex("3031300d060960864801650304020105000420") + hashlib.sha256(body("RS256").encode()).digest()
    padded = b"\0\1" + b"\xff" * (253 - len(digest_info)) + b"\0" + digest_info  # its own signature if e is 1
    yield {**key_of("RS256").jwk, "e": number(1)}, f"{body('RS256')}.{encode(padded)}", "NO_KEY"
    es256 = key_of("ES256")
    yield {**es256.jwk, "y": es256.jwk["x"]}, es256.token(), "SIGNATURE"  # not on the curve
    for y in (0, 1, ED_PRIME - 1, ED_PRIME, ED_PRIME + 1, ED_ORDER_8, ED_PRIME - ED_ORDER_8):
        for sign in (0, 1 << 255):
            point = {**key_of("EdDSA").jwk, "x": encode((y | sign).to_bytes(32, "little"))}
            yield point, f"{body('EdDSA')}.{encode((1).to_bytes(64, 'little'))}", "NO_KEY"


def addresses():
    """jku and x5u"""
    for key in keys():
        yield key.jwk, key.token(jku=NOWHERE), "OWN_KEY"
        yield key.jwk, key.token(x5u=NOWHERE), "OWN_KEY"


def embedded():
    """Embedded keys"""
    for key in keys():
        stranger = Key(key.algorithm)
        yield key.jwk, stranger.token(jwk=stranger.jwk), "OWN_KEY"
        yield key.jwk, key.token(jwk=key.jwk), "OWN_KEY"
        yield key.jwk, key.token(x5c=["AAAA"]), "OWN_KEY"


def critical():
    """Unknown crit"""
    for key in keys():
        for header in ({"crit": ["new"], "new": 1}, {"crit": []}, {"crit": ["b64"], "b64": False}, {"zip": "DEF"}):
            yield key.jwk, key.token(**header), "CRITICAL"


def duplicates():
    """Duplicate members"""
    for key in keys():
        for header in (f'{{"alg":"none","alg":"{key.algorithm}"}}', f'{{"alg":"none","\\u0061lg":"{key.algorithm}"}}'):
            yield key.jwk, key.finish(f"{encode(header)}.{encode(CLAIMS)}"), "DUPLICATE"
        for claims in ('{"sub":"ada","sub":"root"}', '{"access":{"roles":[],"roles":["admin"]}}'):
            yield key.jwk, key.token(claims), "DUPLICATE"


def spelling():
    """Base64url that is not canonical"""
    for key in keys():
        token, header = key.token(), encode({"alg": key.algorithm})
        signature = token.rsplit(".", 1)[1]
        for end in ("=" * (-len(signature) % 4), "\n", " ", ".", ".AAAA"):
            yield key.jwk, token + end, "MALFORMED"
        yield key.jwk, token[:-1] + chr(ord(token[-1]) + 1), "MALFORMED"  # a spare bit
        yield key.jwk, " " + token, "MALFORMED"
        for payload in ("e30=", "e31", "e3 0", "e=30", "eyI/Ijoi+yJ9", "e30AA"):  # e30 is {}
            yield key.jwk, key.finish(f"{header}.{payload}"), "MALFORMED"


def der():
    """Signatures in DER, or of another length"""
    text = body("ES256")
    raw = key_of("ES256").signature(text)
    in_der = utils.encode_dss_signature(int.from_bytes(raw[:32], "big"), int.from_bytes(raw[32:], "big"))
    for signature in (in_der, b"\0" + raw[:32] + b"\0" + raw[32:], bytes(16) + raw[:32] + bytes(16) + raw[32:]):
        yield key_of("ES256").jwk, f"{text}.{encode(signature)}", "SIGNATURE"
    for key in keys():
        raw = key.signature(body(key.algorithm))
        for signature in (raw[:1], raw[:16], raw[:-1], raw + b"\0", b"\0" + raw):
            yield key.jwk, f"{body(key.algorithm)}.{encode(signature)}", "SIGNATURE"


def degenerate():
    """Degenerate signatures"""
    for key in keys():
        size = len(key.signature(""))
        for signature in (b"", bytes(size), b"\xff" * size, (1).to_bytes(size, "big")):
            yield key.jwk, f"{body(key.algorithm)}.{encode(signature)}", "SIGNATURE"
    for r, s in ((0, 1), (1, 0), (P256_ORDER, P256_ORDER), (P256_ORDER, 1), (1, P256_ORDER)):
        yield key_of("ES256").jwk, f"{body('ES256')}.{number(r << 256 | s, 64)}", "SIGNATURE"
    raw = key_of("EdDSA").signature(body("EdDSA"))
    beyond = (int.from_bytes(raw[32:], "little") + ED_ORDER).to_bytes(32, "little")
    yield key_of("EdDSA").jwk, f"{body('EdDSA')}.{encode(raw[:32] + beyond)}", "SIGNATURE"


def altered():
    """Altered tokens, and those of strangers"""
    for key in keys():
        header, _, signature = key.token().split(".")
        yield key.jwk, f"{header}.{encode({**CLAIMS, 'sub': 'root'})}.{signature}", "SIGNATURE"
        yield key.jwk, Key(key.algorithm).token(), "SIGNATURE"


def large():
    """Tokens over 24 KiB, to the byte"""
    key = key_of("HS256")
    by_size = {len(token): token for token in (key.token({"a": "a" * size}, kid="k" * more)
                                               for size in range(18328, 18388) for more in range(3))}
    yield key.jwk, by_size[24576], "valid"
    yield key.jwk, by_size[24577], "TOO_LARGE"
    for key in keys():
        yield key.jwk, key.token({"a": "a" * 100000}), "TOO_LARGE"


KINDS = [good, none, confusion, header_chooses, untyped, other_purpose, weak, addresses, embedded, critical, duplicates,
         spelling, der, degenerate, altered, large]


def test_of(kind):
    def test():
        cases = list(kind())
        for (key, token, wanted), got in zip(cases, verdicts(case[:2] for case in cases), strict=True):
            tap.equal(got, wanted, f"{token[:1000]} with {key}")
        tap.diag(f"{len(cases)} tokens")

    test.__doc__ = kind.__doc__
    return test


if __name__ == "__main__":
    tap.run([test_of(kind) for kind in KINDS])
