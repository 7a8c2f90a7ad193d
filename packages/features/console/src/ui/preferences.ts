/**
 * Stores display settings in localStorage. If the browser blocks storage, the settings last only
 * until the page is reloaded.
 */

export function readPreference(name: string): string | null {
  try {
    return localStorage.getItem(`kvorum.${name}`);
  } catch {
    return null;
  }
}

export function writePreference(name: string, value: string): void {
  try {
    localStorage.setItem(`kvorum.${name}`, value);
  } catch (error) {
    console.warn(`cannot store the preference ${name}`, error);
  }
}
