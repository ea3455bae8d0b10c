// @ts-check
// A field for the name of a topic, which suggests those that the user may see.
/** @import {TopicRow} from '../api/types.js' */
import { listTopics, withQuery } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { html } from '../lib/view.js';
import { SuggestingField } from './controls.js';

/**
 * Returns the topics whose names have a text. Without a text it requests nothing.
 * @param {string | undefined} text
 * @returns {TopicRow[]}
 */
export function useTopics(text) {
  /** @type {{data?: {topics: TopicRow[]}, stale: boolean}} */
  const { data } = useData(text === undefined ? undefined : withQuery(listTopics(), { q: text }), ['metadata']);
  return data?.topics ?? [];
}

/** @param {{topics: TopicRow[]}} props The other properties are those of a Field. */
export function TopicField({ topics, ...rest }) {
  return html`<${SuggestingField} suggestions=${topics.map((topic) => topic.full_name)} ...${rest} />`;
}
