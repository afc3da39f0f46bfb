"""Credentials that tests make by hand: tokens under a shared secret, and HTTP's Basic."""

import base64
import hmac
import json


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def hs256(secret, claims, typ="at+jwt"):
    """An access token."""
    signed = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "HS256", "typ": typ}, claims))
    return f"{signed}.{base64url(hmac.digest(secret.encode(), signed.encode(), 'sha256'))}"


def basic(client_id, client_secret):
    """The value of an Authorization header."""
    return "Basic " + base64.b64encode(f"{client_id}:{client_secret}".encode()).decode()
