// An examination of the whole set-up, for when something is wrong and nobody knows what.

import { html } from '../html.js';
import { Answer, Card, Empty, Head, Member, State, sentence } from '../parts.js';
import { path, useAnswer } from '../api.js';
import { many } from '../format.js';

const ORDER = ['critical', 'warning', 'info', undefined];

export function Checks() {
  const answer = useAnswer(path('doctor'));
  return html`
    <${Head} title="Doctor" note="Every member checks its ports, clock, names, certificates and limits">
      <button type="button" class="quiet" data-test="again" disabled=${answer.waiting} onClick=${answer.reload}>Check again</button><//>
    <${Answer} of=${answer}>${(a) => {
      const found = a.items.filter((f) => f.severity), well = a.items.filter((f) => !f.severity);
      return html`
        <${Card} title=${found.length ? many(found.length, 'finding') : ''}>${found.length === 0 ? html`<${Empty} good>${a.missing ? 'No problems found on the members that responded.' : 'No problems found.'}<//>`
          : html`<ul class="findings" data-test="findings">${found.sort((x, y) => ORDER.indexOf(x.severity) - ORDER.indexOf(y.severity)).map(Finding)}</ul>`}<//>
        ${well.length > 0 && html`<${Card} title="Passed"><ul class="findings">${well.map(Finding)}</ul><//>`}`;
    }}<//>`;
}

const Finding = (f) => html`
  <li key=${`${f.member} ${f.check} ${f.text}`}><${State} of=${f.severity ?? 'well'} /><div><b>${f.check}</b> ${sentence(f.text)}${f.remedy && html`<p>${sentence(f.remedy)}</p>`}</div><${Member} id=${f.member} /></li>`;
