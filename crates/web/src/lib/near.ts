// Lets the items of a long list read their details only when the user scrolls to them.

import type { Attachment } from 'svelte/attachments';

/** Calls `arrived` when the element comes within a screen's height of the viewport. */
export function whenNear(arrived: () => void): Attachment {
  return (element) => {
    const observer = new IntersectionObserver((entries) => {
      if (entries.some(({ isIntersecting }) => isIntersecting)) arrived();
    }, { rootMargin: '100%' });
    observer.observe(element);
    return () => observer.disconnect();
  };
}
