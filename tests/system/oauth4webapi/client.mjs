/*
 * oauth4webapi as a client of the daemon, and as a resource server that is shown its tokens. oauth.py gives it
 * what it needs as JSON.
 */
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import * as oauth from 'oauth4webapi';

const given = JSON.parse(readFileSync(0, 'utf8'));
const options = {[oauth.allowInsecureRequests]: true}; // loopback
const issuer = new URL(given.issuer);
const server = await oauth.processDiscoveryResponse(issuer, await oauth.discoveryRequest(issuer, {...options, algorithm: 'oauth2'}));
const client = {client_id: given.client_id};
const [basic, post] = [oauth.ClientSecretBasic(given.client_secret), oauth.ClientSecretPost(given.client_secret)];

const validate = token => oauth.validateJwtAccessToken(
	server, new Request(issuer, {headers: {Authorization: `Bearer ${token}`}}), given.audience, options);
const introspect = async token =>
	oauth.processIntrospectionResponse(server, client, await oauth.introspectionRequest(server, client, basic, token, options));
const refresh = async token =>
	oauth.processRefreshTokenResponse(server, client, await oauth.refreshTokenGrantRequest(server, client, post, token, options));

async function logIn() {
	const [verifier, state] = [oauth.generateRandomCodeVerifier(), oauth.generateRandomState()];
	const request = {response_type: 'code', client_id: client.client_id, redirect_uri: given.redirect, state,
			 code_challenge: await oauth.calculatePKCECodeChallenge(verifier), code_challenge_method: 'S256'};
	const back = await fetch(server.authorization_endpoint, {
		method: 'POST', redirect: 'manual', body: new URLSearchParams({...request, username: given.user, password: given.password})});
	const parameters = oauth.validateAuthResponse(server, client, new URL(back.headers.get('Location')), state);

	return oauth.processAuthorizationCodeResponse(server, client,
		await oauth.authorizationCodeGrantRequest(server, client, basic, parameters, given.redirect, verifier, options));
}

for (const way of [basic, post]) {
	const {access_token} = await oauth.processClientCredentialsResponse(server, client,
		await oauth.clientCredentialsGrantRequest(server, client, way, {}, options));

	assert.equal((await validate(access_token)).sub, `client:${client.client_id}`);
}

const first = await logIn();
const second = await refresh(first.refresh_token);
const whoami = await oauth.protectedResourceRequest(second.access_token, 'GET', new URL('/v1/whoami', issuer), undefined, undefined, options);

assert.equal((await validate(second.access_token)).sub, `user:${given.user}`);
assert.equal((await whoami.json()).subject, `user:${given.user}`);
assert.equal((await introspect(first.refresh_token)).active, false);
assert.equal((await introspect(second.refresh_token)).active, true);
await oauth.processRevocationResponse(await oauth.revocationRequest(server, client, basic, second.refresh_token, options));
assert.equal((await introspect(second.access_token)).active, false);
await assert.rejects(refresh(second.refresh_token), {error: 'invalid_grant'});
await assert.rejects(oauth.protectedResourceRequest(second.access_token, 'GET', new URL('/v1/whoami', issuer), undefined, undefined, options),
		     error => error.cause[0].parameters.error === 'invalid_token');
console.log('all steps were taken');
