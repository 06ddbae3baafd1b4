// Guards buttons that act without a confirmation.

/** Whether this is the second click of a double-click. It can land on a button that has just taken the first one's place. */
export const isRepeated = ({ detail }: MouseEvent): boolean => detail > 1;
