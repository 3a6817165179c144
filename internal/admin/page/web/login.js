// The first thing that somebody sees whom the cluster does not know.

import { html, useEffect, useState } from './html.js';
import { Trouble } from './parts.js';
import { loginMethod } from './api.js';
import { login } from './live.js';

/** The password form, or the command to run where no password is accepted. */
export function Login() {
  if (loginMethod() === 'password') return html`<${PasswordForm} />`;
  return html`
    <main class="login"><section data-test="logged-out">
      <h1>Command Center</h1>
      <p>You are not logged in. For a login link, run <code>kzfast commandcenter</code> on a member’s host.</p>
      ${loginMethod() === 'none' && html`<p>To log in here with a password, set a realm in <code>kz:admin.realm</code>.</p>`}
    </section></main>`;
}

function PasswordForm() {
  const [error, setError] = useState(null), [busy, setBusy] = useState(false), [wait, setWait] = useState(0);
  useEffect(() => {
    if (!wait) return undefined;
    const t = setTimeout(() => setWait(wait - 1), 1000);
    return () => clearTimeout(t);
  }, [wait]);
  const go = async (e) => {
    e.preventDefault();
    const { user, password } = e.target.elements;
    setBusy(true);
    try {
      await login(user.value, password.value);
    } catch (problem) {
      setBusy(false);
      if (problem.wait) setWait(problem.wait);
      setError(problem);
      password.select();
    }
  };
  return html`
    <main class="login"><form onSubmit=${go} data-test="login">
      <img src="icon.svg" width="48" height="48" alt="" /><h1>Command Center</h1>
      <label>User<input name="user" autocomplete="username" autocapitalize="none" spellcheck=${false} required autofocus /></label>
      <label>Password<input name="password" type="password" autocomplete="current-password" required /></label>
      <${Trouble} error=${error} />
      <button type="submit" disabled=${busy || wait > 0}>${wait > 0 ? `Retry in ${wait} s` : busy ? 'Please wait…' : 'Log in'}</button>
    </form></main>`;
}
