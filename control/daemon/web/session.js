/*
 * The tokens of whoever is logged in: the authorization code flow with PKCE (RFC 7636) at one of the
 * providers that /v1/login names, renewal, and the end.
 *
 * Tokens are in the memory of the open tabs, which pass them to each other, and in a tab's storage only
 * between two pages. Each pair of tokens has a serial number. localStorage holds the lowest serial that is
 * still valid: a renewal or a logout raises it, and so voids every copy, even that of a tab which shows
 * another page now. A provider takes the second use of a refresh token for theft, so a lock guards it.
 * A reload releases that lock, so localStorage also holds the serial that is being spent.
 */
const PATIENCE_MS = 15000;
const HOME = `${location.origin}/`;
const TABS_MS = 500; // how long a new tab waits for the others; a later answer reloads it
const EARLY = 0.8; // of its life: then a token is renewed

function take(name) {
	try {
		const kept = JSON.parse(sessionStorage.getItem(name));

		sessionStorage.removeItem(name);
		return kept;
	} catch {
		return null; // the browser allows no storage: nobody can have logged in
	}
}

const keep = (name, value) => sessionStorage.setItem(name, JSON.stringify(value));

const pause = ms => new Promise(done => setTimeout(done, ms));

function lowestSerial() {
	try {
		return Number(localStorage.getItem('serial'));
	} catch {
		return 0;
	}
}

const isValid = tokens => tokens !== null && tokens.serial >= lowestSerial();
const tabs = new BroadcastChannel('session');
let latest = take('session'); // the last tokens that this tab had, even if they are void
let session = isValid(latest) ? latest : null; // {provider, access, refresh, renew_at, serial, login}; `login` outlasts renewals
let renewing = null;
let has_arrived = false;
let is_leaving = false;
let replaced = Promise.withResolvers(); // resolves when other tokens come

/* Void all existing tokens. Returns the serial for the next ones. */
function nextSerial() {
	const serial = Math.max(lowestSerial(), session?.serial ?? 0) + 1;

	localStorage.setItem('serial', serial);
	return serial;
}

function adopt(tokens) {
	if (tokens && latest && tokens.login !== latest.login)
		revoke(latest);
	session = latest = tokens;
	replaced.resolve();
	replaced = Promise.withResolvers();
}

function publish(tokens) {
	adopt({...tokens, serial: nextSerial()});
	tabs.postMessage({tokens: session});
}

/* Start again without tokens, so that nothing stays on the screen. */
function forget(why) {
	adopt(null);
	if (why)
		keep('ended', why);
	location.replace(HOME);
}

function askTabs(wait_ms) {
	tabs.postMessage({asks: true});
	return Promise.race([replaced.promise, pause(wait_ms)]);
}

tabs.addEventListener('message', ({data: {asks, tokens, ended, revoked, why}}) => {
	if (asks && isValid(session)) {
		tabs.postMessage({tokens: session});
	} else if (tokens && isValid(tokens) && tokens.serial > (session?.serial ?? 0)) {
		if (has_arrived && tokens.login !== session?.login)
			location.reload(); // the tab shows what a stranger or another user may see
		adopt(tokens);
	} else if (session?.serial < ended) {
		if (session.serial > revoked) // the other tab had missed a renewal
			revoke(session);
		forget(why);
	}
});
addEventListener('pagehide', () => session && keep('session', session));
addEventListener('pageshow', ({persisted}) => persisted && location.reload());

const base64url = bytes => btoa(String.fromCharCode(...new Uint8Array(bytes)))
	.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
const luck = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

function post(url, provider, fields, keepalive = false) {
	return fetch(url, {method: 'POST', credentials: 'omit', redirect: 'error', signal: AbortSignal.timeout(PATIENCE_MS), keepalive,
			   body: new URLSearchParams({...fields, client_id: provider.client_id})});
}

/* The request outlives the page. Returns false if the provider offers revocation and has not confirmed it. */
const revoke = async ({provider, access, refresh}) => !provider.revocation_endpoint ||
	post(provider.revocation_endpoint, provider, {token: refresh ?? access}, true).then(({ok}) => ok, () => false);

/* A session of what the token endpoint gives. An error with `final` is a refusal: asking again is of no use. */
async function grant({provider, login}, fields) {
	let response, answer;

	try {
		response = await post(provider.token_endpoint, provider, fields);
		answer = await response.json().catch(() => ({}));
	} catch {
		throw new Error(`${provider.token_endpoint} does not answer, or does not allow ${location.origin} to ask`);
	}
	if (!response.ok || !answer.access_token) {
		throw Object.assign(new Error(answer.error_description ?? answer.error ?? answer.detail ??
					      `${provider.name} answered ${response.status}`),
				    {final: response.status < 500 && response.status !== 429});
	}
	return {provider, login, access: answer.access_token, refresh: answer.refresh_token ?? fields.refresh_token,
		renew_at: answer.expires_in ? Date.now() + answer.expires_in * 1000 * EARLY : null};
}

export const isLoggedIn = () => session !== null;

/**
 * Leave for the provider's login page, which sends the browser back. Throws an Error that says why not.
 * @param needs_iss  the answer has to name its issuer (RFC 9207).
 */
export async function logIn(provider, needs_iss) {
	if (!isSecureContext)
		throw new Error(`a browser allows it only over https or at localhost; open https://${location.host}/, or use ssh -L`);
	const attempt = {provider, needs_iss, state: luck(), verifier: luck(), hash: location.hash};
	const url = new URL(provider.authorization_endpoint);
	const challenge = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(attempt.verifier));

	for (const [name, value] of Object.entries({
		response_type: 'code', client_id: provider.client_id, redirect_uri: HOME, state: attempt.state,
		code_challenge: base64url(challenge), code_challenge_method: 'S256',
		...(provider.audience && {audience: provider.audience}),
		...(provider.scope && {scope: provider.scope, nonce: luck()})}))
		url.searchParams.set(name, value);
	keep('attempt', attempt);
	location.assign(url);
}

async function receiveLogin() {
	const [back, attempt, ended] = [new URLSearchParams(location.search), take('attempt'), take('ended')];

	if (ended)
		throw new Error(ended);
	if (!back.has('code') && !back.has('error')) {
		if (!session && lowestSerial() > 0)
			await askTabs(TABS_MS);
		return;
	}
	history.replaceState(null, '', HOME + (attempt?.hash ?? ''));
	if (!attempt || back.get('state') !== attempt.state)
		throw new Error('that login was not started in this tab');
	if ((attempt.needs_iss || back.has('iss')) && back.get('iss') !== attempt.provider.issuer)
		throw new Error(`the answer does not say by 'iss' that it is from ${attempt.provider.issuer}`);
	if (back.has('error'))
		throw new Error(back.get('error_description') ?? back.get('error'));
	publish(await grant({provider: attempt.provider, login: luck()},
			    {grant_type: 'authorization_code', code: back.get('code'), redirect_uri: HOME, code_verifier: attempt.verifier}));
}

/** Take the login that a provider has sent back, or that another tab has. Throws an Error where a login failed or ended. */
export const arrive = () => receiveLogin().finally(() => (has_arrived = true));

/** End the login in all tabs. They show `why`. */
export function end(why) {
	tabs.postMessage({ended: nextSerial(), why});
	forget(why);
}

const isMarked = tokens => Number(localStorage.getItem('spending')) === tokens.serial;

async function spend(old) {
	if (isMarked(old)) {
		revoke(old);
		end('the renewal of the login was interrupted: log in again');
		return;
	}
	localStorage.setItem('spending', old.serial);
	try {
		const next = await grant(old, {grant_type: 'refresh_token', refresh_token: old.refresh});

		if (session === old && isValid(old))
			publish(next);
		else
			revoke(next); // the login has ended meanwhile
	} catch (error) {
		if (error.final && session === old)
			end(error.message);
		await pause(TABS_MS); // if leaving the page has aborted the request, the mark must stay
	}
	if (isMarked(old))
		localStorage.removeItem('spending');
}

/*
 * Spend the refresh token, in one tab at a time. Resolves after the attempt, or when new tokens arrive.
 * After a renewal the tab keeps the lock for a while. Otherwise the next tab could get the lock before
 * the message with the new tokens, and send the old refresh token again.
 */
function refreshTokens() {
	const [old, tried] = [session, Promise.withResolvers()];

	navigator.locks.request(`tokens ${old.serial}`, async () => {
		if (session === old && isMarked(old)) // the mark's removal may not have reached this tab yet
			await askTabs(TABS_MS);
		if (session === old && !isValid(old)) // this tab has slept
			await askTabs(PATIENCE_MS);
		if (session === old)
			await (isValid(old) ? spend(old) : forget());
		tried.resolve();
		if (session !== old)
			await pause(PATIENCE_MS);
	}).catch(tried.reject);
	return Promise.race([tried.promise, replaced.promise]);
}

/** End the login in all tabs at once. This tab reloads when the provider has answered, and reports a failure. */
export async function logOut() {
	const old = session;

	is_leaving = true;
	tabs.postMessage({ended: nextSerial(), revoked: old.serial});
	adopt(null);
	forget(!await revoke(old) && `this browser has forgotten its tokens, but ${old.provider.name} did not revoke them: end the login there`);
}

/** Get another token, one request at a time. @return whether the old one's place was taken or may yet be. */
export async function renew() {
	if (!session?.refresh)
		return false;
	renewing ??= refreshTokens().finally(() => (renewing = null));
	await renewing;
	return session !== null;
}

/** The header that says who asks; none where nobody is logged in. */
export async function credentials() {
	if (session?.renew_at && Date.now() >= session.renew_at)
		await renew();
	if (is_leaving)
		await new Promise(() => {}); // requests without a token would be audited as refusals
	return session ? {Authorization: `Bearer ${session.access}`} : {};
}
