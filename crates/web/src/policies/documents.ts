// A policy's documents: files that it names by hash or inline attachments.

import { ask, withQuery } from '../lib/api';
import { isObject } from '../lib/patch';
import { t } from '../lib/texts';
import { readersLocale } from '../lib/time';
import type { CalendarEvent } from '../lib/types';

/** `href` is a path on the node, or a data URL, which lists shorten to `data:`. */
export interface Attachment {
  href: string;
  title?: string;
  size?: number;
}

export interface StoredFile {
  name: string;
  sha256: string;
  size: number;
}

export const STORED_BYTES_MAX = 25 * 2 ** 20;
export const STORED_LIMIT = `${STORED_BYTES_MAX / 2 ** 20}\u00a0MiB`;
const UPLOAD_TIMEOUT_MS = 15 * 60_000;

export const isStored = (file: unknown): file is StoredFile => isObject(file) && typeof file.name === 'string' && /^[\da-f]{64}$/.test(String(file.sha256)) && typeof file.size === 'number';
export const attachmentOf = ({ name, sha256, size }: StoredFile): Attachment => ({ href: `/v1/documents/${sha256}`, title: name, size });
const isInline = ({ href }: Attachment) => href.startsWith('data:');

export function filesOf(content: CalendarEvent): StoredFile[] {
  const files: unknown = content['fasti:policy']?.documents;
  return Array.isArray(files) ? files.filter(isStored) : [];
}

export const store = async (file: File): Promise<StoredFile> =>
  (await ask<StoredFile>('POST', withQuery('/v1/documents', { name: file.name }), file, {}, AbortSignal.timeout(UPLOAD_TIMEOUT_MS))).body;

const MEMBERS = ['@type', 'href', 'rel', 'contentType', 'title', 'size'];
const DATA_URL = /^data:([^,]*;base64,[A-Za-z\d+/]*={0,2})?$/;

/** Any other link is listed member by member, so that approvers see all of it. */
const isAttachment = (link: unknown): link is Attachment =>
  isObject(link) && typeof link.href === 'string' && DATA_URL.test(link.href) && typeof (link.title ?? '') === 'string' && Object.keys(link).every((name) => MEMBERS.includes(name));

/** By link ID. */
export const documentsOf = ({ links }: CalendarEvent): Record<string, Attachment> =>
  Object.fromEntries(Object.entries(isObject(links) ? links : {}).filter((entry): entry is [string, Attachment] => isAttachment(entry[1])));

/** For all of a policy's inline documents. In Base64, they must fit an iCalendar line of 1 MiB. */
export const INLINE_BYTES_MAX = 750_000;

export const hasContent = ({ href }: Attachment): boolean => href !== 'data:';
const base64Of = ({ href }: Attachment) => href.slice(href.indexOf(',') + 1).replaceAll('=', '');
export const sizeOf = (file: Attachment): number => (isInline(file) ? Math.floor((base64Of(file).length * 3) / 4) : (file.size ?? 0));

export const describeSize = (bytes: number): string =>
  (bytes < 1e6 ? Math.ceil(bytes / 1000) : bytes / 1e6).toLocaleString(readersLocale, { style: 'unit', unit: bytes < 1e6 ? 'kilobyte' : 'megabyte', maximumFractionDigits: 1 }).replace(' ', '\u00a0');
export const nameOf = (file: Attachment): string => file.title || 'attachment';
export const describeFile = (file: Attachment): string => (hasContent(file) ? `${nameOf(file)} (${describeSize(sizeOf(file))})` : nameOf(file));

export function upload(file: File): Promise<Attachment> {
  const contentType = file.type || 'application/octet-stream';
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => {
      const link = { '@type': 'Link', rel: 'enclosure', href: reader.result as string, title: file.name, contentType, size: file.size };
      resolve(link);
    };
    reader.onerror = () => reject(reader.error!);
    reader.readAsDataURL(new Blob([file], { type: contentType }));
  });
}

async function fetchStored(file: Attachment): Promise<Blob> {
  const response = await fetch(file.href).catch(() => Promise.reject(new Error(t.problems.unreachable)));
  if (response.ok) return response.blob();
  throw new Error((response.status === 503 ? t.authoring.arriving : t.authoring.unavailable)(nameOf(file)));
}

export async function download(file: Attachment) {
  const bytes = isInline(file) ? Uint8Array.from(atob(base64Of(file)), (letter) => letter.charCodeAt(0)) : await fetchStored(file);
  // A blob has this page's origin, so it must never get the file's own type, which could be HTML.
  const href = URL.createObjectURL(new Blob([bytes], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: nameOf(file) }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
