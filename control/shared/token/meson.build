# JSON Web Tokens, and the keys of those who issue them. A program that does not verify or sign, as the
# command line, takes nothing from library.c and so loads none of its libraries.

ctl_token_sources = files(
  'base64url.c',
  'discovery.c',
  'invitation.c',
  'issuer.c',
  'issuers.c',
  'key.c',
  'library.c',
  'secret.c',
  'signature.c',
  'token.c',
)
ctl_token_libraries = [
  nettle_dep,
  dependency('hogweed', version: '>=3.8'),
  dependency('cjose', version: '>=0.6.2'),
]
