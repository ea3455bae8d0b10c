// The frame of the console, and which page an address leads to.
import { outage, useChanges, useData } from './api/changes.js';
import { session, signOut } from './api/session.js';
import { address, href, userPath } from './lib/address.js';
import { label, sentence } from './lib/format.js';
import { useStore } from './lib/store.js';
import { html, render, useErrorBoundary, useLayoutEffect, useRef } from './lib/view.js';
import { ACLsPage } from './pages/acls.js';
import { AuditPage } from './pages/audit.js';
import { BackupsPage } from './pages/backups.js';
import { ClientsPage } from './pages/clients.js';
import { GroupPage } from './pages/group.js';
import { GroupsPage } from './pages/groups.js';
import { MirrorsPage } from './pages/mirrors.js';
import { OverviewPage } from './pages/overview.js';
import { QueuePage, QueuesPage } from './pages/queues.js';
import { SchemasPage, SubjectPage } from './pages/schemas.js';
import { SettingsPage } from './pages/settings.js';
import { SignInPage } from './pages/sign-in.js';
import { StreamPage, StreamsPage } from './pages/streams.js';
import { TopicPage } from './pages/topic.js';
import { TopicsPage } from './pages/topics.js';
import { UserPage } from './pages/user.js';
import { UsersPage } from './pages/users.js';
import { Button } from './ui/controls.js';
import { closeDialog, OpenDialog, opens } from './ui/dialog.js';
import { KeysDialog, onKey } from './ui/keys.js';
import { Heading, Links } from './ui/layout.js';
import { Loaded, Notice, Toast, tell } from './ui/notice.js';
import { switchTheme } from './ui/theme.js';

const sections = {
  Overview: '#/',
  Streams: '#/streams',
  Topics: '#/topics',
  Groups: '#/groups',
  Queues: '#/queues',
  Schemas: '#/schemas',
  Clients: '#/clients',
  Backups: '#/backups',
  Mirrors: '#/mirrors',
  Users: '#/users',
  Audit: '#/audit',
  Settings: '#/settings',
};

// Every second part of a path is a name.
const routes = {
  '/': ['Overview', OverviewPage],
  '/streams': ['Streams', StreamsPage],
  '/streams/*': ['Streams', StreamPage],
  '/topics': ['Topics', TopicsPage],
  '/streams/*/topics/*': ['Topics', TopicPage],
  '/streams/*/topics/*/groups': ['Topics', TopicPage],
  '/streams/*/topics/*/details': ['Topics', TopicPage],
  '/streams/*/topics/*/schema': ['Topics', TopicPage],
  '/schemas': ['Schemas', SchemasPage],
  '/schemas/*': ['Schemas', SubjectPage],
  '/groups': ['Groups', GroupsPage],
  '/groups/*': ['Groups', GroupPage],
  '/queues': ['Queues', QueuesPage],
  '/topics/*/queues/*': ['Queues', QueuePage],
  '/clients': ['Clients', ClientsPage],
  '/backups': ['Backups', BackupsPage],
  '/mirrors': ['Mirrors', MirrorsPage],
  '/users': ['Users', UsersPage],
  '/users/*': ['Users', UserPage],
  '/acls': ['Users', ACLsPage],
  '/audit': ['Audit', AuditPage],
  '/settings': ['Settings', SettingsPage],
};

const NoPage = () => html`<${Heading} title="No such page" /><p>The address may be incomplete. <a href="#/topics">See all topics</a>.</p>`;

function Bar({ section, user = '' }) {
  const leave = () =>
    signOut().catch(() => tell('This browser is signed out. The server could not revoke the login, which stays valid until it expires.'));
  return html`
    <header class="bar">
      <a class="brand" href="#/"><img src="console/icon.svg" alt="" width="22" height="22" />galgo</a>
      <${Links} class="sections" name="Sections" links=${Object.entries(sections).map(([name, to]) => [name, to, name === section])} />
      <span class="user">${user && html`<a href=${href(userPath({ name: user }))} title="Your password and tokens">${label(user)}</a>`}</span>
      <${Button} class="quiet wide" icon="keys" name="Keys" aria-keyshortcuts="?" onClick=${opens(KeysDialog)} />
      <${Button} class="quiet" icon="theme" name="Light or dark" onClick=${switchTheme} />
      <${Button} class="quiet" icon="leave" name="Sign out" onClick=${leave} />
    </header>`;
}

function Outage() {
  const error = useStore(outage);
  if (!error) return undefined;
  return html`
    <${Notice} tone="critical" title=${sentence(error.message)}>
      This page shows the last known state, and keeps retrying. ${sentence(error.next ?? '')}
    <//>`;
}

function Main({ children }) {
  const element = useRef();
  const [bug] = useErrorBoundary((error) => reportError(error));
  useLayoutEffect(() => {
    scrollTo(0, 0);
    element.current.focus({ preventScroll: true });
    return closeDialog;
  }, []);
  return html`
    <main ref=${element} tabindex="-1">
      <${Outage} />
      ${bug ? html`<${Notice} tone="critical" title="The console hit an internal error; reload the page">${String(bug)}<//>` : children}
    </main>`;
}

function Frame() {
  const { path, query } = useStore(address);
  const [section, page = NoPage] = routes[`/${path.map((part, i) => (i % 2 ? '*' : part)).join('/')}`] ?? [];
  const me = useData({ path: ['me'] }, ['metadata']);
  const [, stream, , topic] = page === StreamPage || page === TopicPage ? path : [];
  useChanges(stream, topic);
  return html`
    <${Bar} section=${section} user=${me.data?.name} />
    <${Main} key=${href(page === TopicPage ? path.slice(0, 4) : path)}>
      <${Loaded} result=${me}>${(user) => html`<${page} me=${user} can=${user.can} path=${path} query=${query} />`}<//>
    <//>
    <${OpenDialog} />`;
}

function Console() {
  const { token, user, ended } = useStore(session);
  return html`${token ? html`<${Frame} key=${user} />` : html`<${SignInPage} ended=${ended} />`}<${Toast} />`;
}

addEventListener('keydown', onKey);
render(html`<${Console} />`, document.getElementById('console'));
